package password

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// A password file has one password a line, the newest first.
//
//   - A line without a visible character is skipped.
//   - A comment is skipped. It is "#" alone, or "#" followed by white space. "#x" is no comment: generated passwords may begin so.
//   - Every other line is a password, byte for byte without its line ending. Data folders and other nodes know it in that form.
//   - After a UTF-8 byte order mark, the line is valid with and without the mark. The form with the mark comes first, and so is
//     sent to nodes, because releases up to 1.4.0 accept only that one.

const byteOrderMark = "\ufeff"

const invisibleWarning = "has invisible characters, such as a space at its end; clients must send them too"

// parseFile returns the passwords of a file's content, and warnings about them.
func parseFile(path, content string) (valid, warnings []string) {
	for i, line := range strings.Split(content, "\n") {
		visible := visiblePart(line)
		if visible == "" || strings.Fields(visible)[0] == "#" {
			continue
		}
		warn := func(text string) { warnings = append(warnings, fmt.Sprintf("%s:%d: the password %s", path, i+1, text)) }
		line = strings.TrimRight(line, "\r")
		unmarked := strings.TrimPrefix(line, byteOrderMark)
		switch {
		case strings.Contains(line, "\x00"):
			warn("has invisible zero bytes; if the file is in UTF-16, save it as UTF-8")
		case hasInvisible(unmarked):
			warn(invisibleWarning)
		case unmarked != line:
			warn("follows an invisible byte order mark; it is accepted with and without the mark")
		}
		if visible[0] == '#' {
			warn(`begins with "#" and is valid; a comment begins with "# "`)
		}
		for _, text := range acceptedForms(line) {
			if !slices.Contains(valid, text) {
				valid = append(valid, text)
			}
		}
	}
	return valid, warnings
}

// acceptedForms returns a password and, if it begins with a byte order mark, also the rest of it.
func acceptedForms(text string) []string {
	if unmarked, marked := strings.CutPrefix(text, byteOrderMark); marked && unmarked != "" {
		return []string{text, unmarked}
	}
	return []string{text}
}

// visiblePart returns a line as an editor shows it, without white space around it.
func visiblePart(line string) string {
	line = strings.TrimPrefix(strings.TrimPrefix(line, "\xff\xfe"), "\xfe\xff") // the byte order marks of UTF-16
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if isInvisible(r) && !unicode.IsSpace(r) {
			return -1
		}
		return r
	}, line))
}

// hasInvisible reports whether a user who types the text as it looks would get another one.
func hasInvisible(text string) bool {
	return text != strings.TrimSpace(text) || strings.ContainsFunc(text, isInvisible)
}

// isInvisible is true of control and format characters, and of all white space but the ASCII space.
func isInvisible(r rune) bool {
	return r != ' ' && unicode.In(r, unicode.Cc, unicode.Cf, unicode.White_Space)
}
