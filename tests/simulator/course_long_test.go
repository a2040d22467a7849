//go:build long

package simulator

import (
	"testing"

	"raftkv/tests/scenariotest"
)

func TestCourseInTheSimulator(t *testing.T) {
	modulePath(t)
	scenariotest.Course(t, "*", "--sim")
}

func TestCourseFindsPlantedBugs(t *testing.T) {
	modulePath(t)
	scenariotest.CourseWithBugs(t, "--sim")
}
