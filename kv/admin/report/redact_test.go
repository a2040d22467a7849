package report

import (
	"strings"
	"testing"
)

// What clients may have chosen is not in a report, wherever a line of the log or of the console has it.
func TestHide(t *testing.T) {
	h := NewRedactor("Wombat.pass", "", "abc")
	for text, want := range map[string]string{
		`the disk's write failed: no space left on device`:                 `the disk's write failed: no space left on device`,
		`key "Wombat" comes twice`:                                         `key (hidden) comes twice`,
		`unknown command 'Wombat', with args beginning with: 'it's' 'Wom'`: `unknown command (hidden)`,
		`it was cut: 'Wombat`:                                              `it was cut: (hidden)`,
		`it was cut: "Wombat`:                                              `it was cut: (hidden)`,
		`user Wombat: there may be 3`:                                      `user (hidden) there may be 3`,
		`login by Wombat.pass, abc`:                                        `login by (hidden), abc`,
		`join with raftkv-join-V29tYmF0V29tYmF0V29tYmF0V29tYmF0V29tYmF0`:   `join with (hidden)`,
		`dial tcp 127.0.0.1:9001: connect: connection refused`:             `dial tcp 127.0.0.1:9001: connect: connection refused`,
	} {
		if got := h.Text(text); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
	for text, want := range map[string]string{
		`{"t":"2026-12-20T08:20:02.829740124Z","level":"info","node":"n1","topic":"x","group":1,"msg":"a","key":"Wombat","session":"Wombat","term":18446744073709551615}`://
		`{"t":"2026-12-20T08:20:02.829740124Z","level":"info","node":"n1","topic":"x","group":1,"msg":"a","key":"(hidden)","session":"(hidden)","term":18446744073709551615}`,
		`{"msg":"a","last":"ERR Wombat","new":"Wombat","for":"2.5s","from":"n1","list":["Wombat"]}`: `{"msg":"a","last":"ERR (hidden)","new":"(hidden)","for":"2.5s","from":"n1","list":"(hidden)"}`,
		`{"topic":"migration","last":"Wombat x","reason":"Wombat is hot"}`:                          `{"topic":"migration","last":"(hidden)","reason":"(hidden)"}`,
		`{"topic":"migration","reason":"n1 owns 5461 slots, n4 owns 0"}`:                            `{"topic":"migration","reason":"n1 owns 5461 slots, n4 owns 0"}`,
		`{"command":"GET \"Wombat\""}`:    `{"command":"GET (hidden)"}`,
		`{"key":"10s","client":"Wombat"}`: `{"key":"(hidden)","client":"(hidden)"}`,
		`{"fault":"lose-reply key W*"}`:   `{"fault":"lose-reply key (hidden)"}`,
		`{"msg":"Wombat`:                  `{}`,
		`Wombat`:                          `{}`,
	} {
		if got := string(h.Log([]byte(text + "\n"))); got != want+"\n" {
			t.Errorf("%s:\n%swant %s", text, got, want)
		}
	}
	stack := "panic: key \"Wombat\"\n\ngoroutine 1 [running]:\nraftkv/kv/store.(*Store).Set(0xc000123456789012345678901234567890123)\n\t/src/kv/store/store.go:12 +0x1d\n"
	got := string(h.Console([]byte(stack)))
	if strings.Contains(got, "Wombat") || got != strings.Replace(stack, `"Wombat"`, redacted, 1) {
		t.Errorf("of a crash is left\n%s", got)
	}
}
