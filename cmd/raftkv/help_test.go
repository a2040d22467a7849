package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var listedCommand = regexp.MustCompile(`(?m)^  ([a-z]+)  +[A-Z]`)

func submatches(re *regexp.Regexp, text string) (all []string) {
	for _, m := range re.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestHelpFitsOneScreen(t *testing.T) {
	for _, args := range [][]string{{}, {"--help"}, {"-h"}, {"help"}} {
		out := want(t, 0, []string{"logfilter", "raftkv help all", "take a snapshot", "web page", "tour"}, args...).stdout
		lines := strings.Split(out, "\n") // the last one is the prompt's
		if len(lines) > 24 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 80 }) {
			t.Errorf("the help of %q does not fit 80 by 24:\n%s", args, out)
		}
	}
	names := submatches(listedCommand, programHelp)
	if len(names) < 8 {
		t.Errorf("the help lists only %q", names)
	}
	for _, name := range names {
		want(t, 0, []string{"raftkv " + name}, name, "--help")
	}
}

func TestHelpAllListsEveryCommand(t *testing.T) {
	root := newRoot()
	root.InitDefaultCompletionCmd()
	var visible []string
	for _, c := range root.Commands() {
		if !c.Hidden {
			visible = append(visible, c.Name())
		}
	}
	listed := submatches(listedCommand, want(t, 0, nil, "help", "all").stdout)
	if slices.Sort(listed); !slices.Equal(listed, visible) {
		t.Errorf("`help all` lists\n%q, want\n%q", listed, visible)
	}
	want(t, 0, []string{"raftkv node kill ID"}, "help", "node", "kill")
}

func TestHelpTeachesOneOfTwinCommands(t *testing.T) {
	for _, line := range []string{"--help", "help all", "fault --help", "node --help"} {
		if out := want(t, 0, nil, strings.Fields(line)...).stdout; strings.Contains(out, "fault kill") || strings.Contains(out, "dump") {
			t.Errorf("%s teaches a twin:\n%s", line, out)
		}
	}
	want(t, 0, []string{"Like 'raftkv node kill'", "--for"}, "fault", "kill", "--help")
	want(t, 0, []string{"'logfilter raft'", "'logfilter snapshot'"}, "dump", "--help")
}

func TestUpHelpBeginsWithCommonFlags(t *testing.T) {
	flags := submatches(regexp.MustCompile(`(?m)^  (?:-., |    )--([a-z-]+)`), want(t, 0, nil, "up", "--help").stdout)
	if len(flags) < 40 || !slices.Equal(flags[:4], []string{"nodes", "groups", "data", "detach"}) {
		t.Errorf("the flags are %q", flags)
	}
}

// `ui` refuses port 0, with which `up` serves no page.
func TestUIHelpOffersNoPortZero(t *testing.T) {
	if help := want(t, 0, nil, "ui", "--help").stdout; regexp.MustCompile(`;\s+0:`).MatchString(help) {
		t.Errorf("the help offers port 0:\n%s", help)
	}
}

func TestSubcommandsAreSuggested(t *testing.T) {
	for line, says := range map[string]string{
		"kill n1":          "did you mean 'raftkv node kill'?",
		"kill n1 --data=a": "did you mean 'raftkv node kill'?",
		"tour":             "did you mean 'raftkv ui'?",
		"log":              "did you mean the program 'logfilter'?",
		"logs":             "did you mean the program 'logfilter'?",
		"fault partition":  "'raftkv fault isolate'",
		"snapshot":         "did you mean 'raftkv fault compact'",
		"heal":             "did you mean 'raftkv fault heal'?",
		"start":            "did you mean 'raftkv up' or 'raftkv node start'?",
		"stop":             "'raftkv down'",
	} {
		want(t, exitMisuse, []string{says}, strings.Fields(line)...)
	}
}
