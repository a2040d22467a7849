package scenario

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// sourceLine is a line of a file, cut into words.
type sourceLine struct {
	words   []word
	text    string // without the comment
	code    string // the words as they were written, with single spaces between them
	comment string
}

// lineEnds are the characters that end a line outside quotes. CR LF is one end.
const lineEnds = "\n\r\u0085\u2028\u2029"

func isLineEnd(c rune) bool { return strings.ContainsRune(lineEnds, c) }
func isBlank(c rune) bool   { return unicode.IsSpace(c) && !isLineEnd(c) }

// endOfLine reports whether only blanks are left of the first line of text.
func endOfLine(text string) bool {
	c, size := utf8.DecodeRuneInString(strings.TrimLeftFunc(text, isBlank))
	return size == 0 || isLineEnd(c)
}

// cutLine returns the first line of text, and the following ones.
func cutLine(text string) (line, rest string) {
	at := strings.IndexAny(text, lineEnds)
	if at < 0 {
		return text, ""
	}
	_, size := utf8.DecodeRuneInString(text[at:])
	if strings.HasPrefix(text[at:], "\r\n") {
		size = 2
	}
	return text[:at], text[at+size:]
}

// readLine reads the first line of text, and returns the following ones.
func readLine(text string) (l sourceLine, rest string, err error) {
	text = strings.TrimLeftFunc(text, isBlank)
	var written []string
	expecting := false // after the arrow, brackets are words
	for rest = text; !endOfLine(rest) && rest[0] != '#'; rest = strings.TrimLeft(rest, " \t") {
		w, size, err := readWord(rest, expecting)
		if err != nil {
			return l, "", err
		}
		expecting = expecting || w.is("->")
		l.words, written, rest = append(l.words, w), append(written, rest[:size]), rest[size:]
	}
	l.text, l.code = strings.TrimSpace(strings.TrimSuffix(text, rest)), strings.Join(written, " ")
	comment, rest := cutLine(rest)
	l.comment = strings.TrimSpace(strings.TrimPrefix(comment, "#"))
	return l, rest, nil
}

// closedStringPattern matches a double-quoted string that ends on its line, even if its escapes are invalid.
var closedStringPattern = regexp.MustCompile(`^"([^"\\\n]|\\.)*"`)

// readWord reads the word at the start of text, and returns the number of its bytes there.
func readWord(text string, expecting bool) (w word, size int, err error) {
	switch c := text[0]; {
	case c == '\'':
		end := 1 + strings.IndexAny(text[1:], "'\n")
		if end == 0 || text[end] != c {
			return w, 0, errors.New("unterminated string: missing closing quote")
		}
		return word{text[1:end], c}, end + 1, nil
	case c == '"':
		quoted, err := strconv.QuotedPrefix(text)
		if err != nil && !closedStringPattern.MatchString(text) {
			return w, 0, errors.New("unterminated string: missing closing quote")
		}
		if err != nil {
			return w, 0, errors.New(`invalid escape sequence in a string: use an escape such as \n, \t, \", \\ or \xFF`)
		}
		text, _ := strconv.Unquote(quoted)
		return word{text, c}, len(quoted), nil
	case expecting && (c == '[' || c == ']'):
		return word{text: text[:1]}, 1, nil
	}
	size = bareWord(text, expecting)
	if w.text = text[:size]; endOfLine(text[size:]) {
		w.text = strings.TrimRightFunc(w.text, isBlank)
	}
	if at := strings.IndexFunc(w.text, isOddSpace); at >= 0 {
		c, _ := utf8.DecodeRuneInString(w.text[at:])
		return w, 0, fmt.Errorf("%.40q contains a special space character (%U): use a plain space, or put quotes around the text",
			w.text, c)
	}
	return w, len(w.text), nil
}

// isOddSpace reports whether a character looks like a space, or like nothing, but separates no words.
func isOddSpace(c rune) bool {
	return c != ' ' && c != '\t' && unicode.IsSpace(c) || c == '\u200b' || c == '\u2060' || c == '\ufeff'
}

// bareWord returns the length of the unquoted word at the start of text. The arguments of a function may have spaces.
func bareWord(text string, expecting bool) int {
	depth, call := 0, false
	for i, c := range text {
		switch {
		case c == '(' && (call || functions[text[:i]] != nil):
			depth, call = depth+1, true
		case c == ')' && call:
			depth--
		case (c == ' ' || c == '\t') && depth <= 0, c == ']' && expecting, isLineEnd(c):
			return i
		}
	}
	return len(text)
}
