package console

import (
	"errors"
	"strings"

	"raftkv/kv/redis/resp"
)

// Split cuts a line into words, with quotes as redis-cli takes them. What belongs to a
// shell's command line is left out: "raftkv node kill n1" is "kill n1" here, and
// "redis-cli -c -p 7001 get a" is "get a".
func Split(line string) ([]string, error) {
	raw, _, err := resp.ParseInline([]byte(strings.ReplaceAll(line, "\n", " ")+"\n"), nil)
	if err != nil {
		return nil, errors.New(`unbalanced quotes in the command: expected a closing quote at the end of each quoted argument`)
	}
	words := make([]string, len(raw))
	for i, w := range raw {
		words[i] = string(w)
	}
	words = skip(words, "$")
	switch {
	case begins(words, "redis-cli"):
		words = words[1:]
		for len(words) > 0 && strings.HasPrefix(words[0], "-") {
			if strings.Contains("-h -p -a -u -n", words[0]) && len(words) > 1 {
				words = words[1:]
			}
			words = words[1:]
		}
	case begins(words, "raftkv"):
		words = skip(skip(words[1:], "node"), "fault")
	}
	return words, nil
}

func begins(words []string, word string) bool {
	if len(words) == 0 {
		return false
	}
	first := words[0]
	return first[strings.LastIndexByte(first, '/')+1:] == word
}

// skip leaves a word out at the beginning, if others follow.
func skip(words []string, word string) []string {
	if len(words) > 1 && words[0] == word {
		return words[1:]
	}
	return words
}

// FromShell converts a shell command such as "raftkv node kill n1" to the console's syntax.
func FromShell(words ...string) string {
	switch strings.Join(words, " ") {
	case "up --detach":
		return "start"
	case "down":
		return "exit"
	}
	return strings.Join(skip(skip(words, "node"), "fault"), " ")
}
