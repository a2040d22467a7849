package main

import (
	"fmt"
	"testing"
)

func TestAddressesOfCompare(t *testing.T) {
	t.Setenv("OLD_PASSWORD", "secret")
	for text, want := range map[string]string{
		"127.0.0.1:6001":                  "127.0.0.1:6001   false",
		"old:6380":                        "old:6380   false",
		"redis://me:p%40ss@[::1]":         "[::1]:6379 me p@ss false",
		"rediss://:$OLD_PASSWORD@old:1/":  "old:1  secret true",
		"redis://old:6379/3":              "refused",
		"http://old:6379":                 "refused",
		"redis://:secret@old:no-such-one": "refused",
	} {
		got := "refused"
		if how, addr, err := redisURL(text); err == nil {
			got = fmt.Sprintf("%s %s %s %v", addr, how.User, how.Password, how.TLS != nil)
		}
		if got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
