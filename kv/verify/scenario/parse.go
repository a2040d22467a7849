package scenario

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/platform/spelling"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/sim/recording"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard/controller"
)

// Limits of a scenario.
const (
	MaxSize       = 1 << 20 // bytes
	maxLine       = 64 << 10
	maxStatements = 10_000
	maxNesting    = 4 // of statements, and of functions
	maxGroups     = 100
	maxClients    = 100 // of a workload, and its sets of keys
)

var errTooLong = fmt.Errorf("scenario too long: a scenario is limited to %d statements", maxStatements)

// Scenario is a parsed file. It is not changed by running it.
type Scenario struct {
	Name   string // of the file, or of a built-in scenario
	Text   string
	Lesson string // the first line, if that is a comment
	// Setup is what the first lines say. Callers may change it before a run.
	Setup
	FailsWith  string // a rule without which the scenario must fail
	Statements []Statement
	Recording  *recording.Recording // instead of statements, in a file of the playground

	needsSimulator int // the first line that does; 0: none
	writersLine    int // 0: none
}

// Setup is the cluster of a scenario, and the seeds of a run.
type Setup struct {
	trial.Cluster
	Seed   uint64 `json:"seed"`
	Timing uint64 `json:"timing,omitempty"` // see trial.Trial
	// Schedule is set by the line of that name: see schedule.go.
	Schedule bool `json:"schedule,omitempty"`
}

// Statement is one line.
type Statement struct {
	Line    int
	Text    string // without its comment
	Comment string // on the lines before it, or at its end
	code    string // see sourceLine
	action  action
}

// action is a parsed statement. Its outcome is for people, and for assignments.
type action interface {
	run(ctx context.Context, e *env) (outcome string, err error)
}

// actionFunc is an action that nothing needs to inspect.
type actionFunc func(ctx context.Context, e *env) (string, error)

func (f actionFunc) run(ctx context.Context, e *env) (string, error) { return f(ctx, e) }

// parser has the state between lines.
type parser struct {
	*Scenario
	line, depth int
	// samples has a plausible value for each variable so far. With them, lines are checked before they run.
	samples  map[string]string
	kinds    map[string]kind // of the variables
	expanded expansion
	sampled  int // names of nodes that were made up

	loop     *loop // whose body is being read
	unrolled int   // bytes of all loops

	workload, flushes, seeded bool // were seen
}

// Parse reads a scenario. Errors begin with its name and the line.
func Parse(name, text string) (*Scenario, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("%s: file too large: a scenario must be text of at most %d bytes", name, MaxSize)
	}
	if !utf8.ValidString(text) {
		return nil, fmt.Errorf("%s: invalid encoding: a scenario must be text in UTF-8", name)
	}
	s := &Scenario{Name: name, Text: text, Setup: Setup{Cluster: trial.Cluster{Nodes: 3, Groups: 1}, Seed: 1}}
	if recording.Is(text) {
		return s.parseRecording()
	}
	p := &parser{Scenario: s, samples: make(map[string]string), kinds: make(map[string]kind)}
	var comments []string
	for text = strings.TrimPrefix(text, "\ufeff"); text != ""; {
		p.line++
		l, rest, err := readLine(text)
		if l.comment != "" {
			comments = append(comments, l.comment)
		}
		switch {
		case err != nil:
		case len(text)-len(rest) > maxLine:
			err = fmt.Errorf("scenario line too long: the limit is %d bytes", maxLine)
		case len(l.words) > 0:
			st := Statement{Line: p.line, Text: l.text, Comment: strings.Join(comments, " "), code: l.code}
			err = p.addLine(l.words, st, len(text)-len(strings.TrimLeftFunc(text, isBlank)))
		case p.line == 1:
			s.Lesson = l.comment
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, p.line, err)
		}
		if len(l.words) > 0 || endOfLine(text) {
			comments = nil
		}
		text = rest
	}
	if err := p.endLoop(); err != nil {
		return nil, fmt.Errorf("%s:%d: %w", name, p.line, err)
	}
	if len(s.Statements) == 0 {
		return nil, fmt.Errorf("%s: the scenario has no statement to run; `raftkv run --print stale-leader` shows an example", name)
	}
	s.Schedule = s.Schedule || p.isOldSchedule()
	return s, nil
}

// Code returns the statements, one a line, without the comments, spacing and line ends of the file.
func (s *Scenario) Code() string {
	var b strings.Builder
	for _, st := range s.Statements {
		b.WriteString(st.code + "\n")
	}
	return b.String()
}

func (p *parser) parseLine(words []word, st Statement) (err error) {
	if len(p.Statements) == maxStatements {
		return errTooLong
	}
	if err := checkWords(words); err != nil {
		return err
	}
	setup := map[string]func([]word) error{
		"cluster": p.parseCluster, "seed": p.parseSeeds, "fails": p.parseFails, "schedule": p.parseSchedule,
	}[words[0].text]
	if setup == nil || assigned(words) > 0 {
		st.action, err = p.parse(words)
		p.Statements = append(p.Statements, st)
		if err == nil && p.workload && p.flushes {
			return errors.New("cannot use FLUSHALL or FLUSHDB in a scenario with a workload: the deleted keys would be reported as lost")
		}
		return err
	}
	if len(p.Statements) > 0 {
		return fmt.Errorf("the `%s` line must come before the first statement; if you meant a Redis command, use upper case", words[0].text)
	}
	return setup(words[1:])
}

func (p *parser) parseCluster(words []word) error {
	c := &p.Cluster
	err := parseOptions(words,
		numberOption("--nodes", &c.Nodes, trial.MaxNodes), numberOption("--groups", &c.Groups, maxGroups),
		numberOption("--copies", &c.Copies, trial.MaxNodes), option{name: "--trace", on: &c.Trace},
		durationOption("--replay-budget", &c.ReplayBudget),
		option{name: "--unsafe", set: func(rule string) error { c.Unsafe = rule; return CheckRule(rule) }},
		choiceOption("--profile", &c.Profile, "local", "wan"), choiceOption("--log-store", &c.LogStore, "wal", "boltdb"))
	if err == nil && c.Copies != 0 {
		err = controller.CheckCopies(c.Copies)
	}
	return err
}

// CheckRule returns an error if no cluster can break a rule of this name.
func CheckRule(rule string) error {
	if known := append(strings.Split(faultcontrol.UnsafeNames(), ", "), trial.Bugs()...); !slices.Contains(known, rule) {
		slices.Sort(known)
		return spelling.Unknown("rule", rule, slices.Compact(known))
	}
	return nil
}

func (p *parser) parseSeeds(words []word) (err error) {
	if len(words) != 1 && (len(words) != 3 || !words[1].is("timing")) {
		return errors.New("invalid syntax: expected `seed NUMBER [timing NUMBER]`")
	}
	p.seeded = true
	if p.Seed, err = parseSeed(words[0].text); err == nil && len(words) == 3 {
		p.Timing, err = parseSeed(words[2].text)
	}
	return err
}

func (p *parser) parseFails(words []word) error {
	if len(words) != 2 || !words[0].is("with") {
		return errors.New("invalid syntax: expected `fails with RULE`, such as `fails with stale-reads`")
	}
	p.FailsWith = words[1].text
	return CheckRule(p.FailsWith)
}

// CheckReal returns an error if the scenario cannot run on real processes.
func (s *Scenario) CheckReal() error {
	if s.Recording != nil {
		return fmt.Errorf("%s: cannot replay a recorded simulator session on a real cluster: add --sim", s.Name)
	}
	if s.needsSimulator > 0 {
		return fmt.Errorf("%s:%d: cannot run the fault sequence on a real cluster: add --sim", s.Name, s.needsSimulator)
	}
	if faultcontrol.CheckUnsafe(s.Unsafe, true) != nil {
		return fmt.Errorf("%s: the injected bug %s exists only in the simulator: add --sim", s.Name, s.Unsafe)
	}
	return nil
}

// keyword is a statement that begins with a word of its own.
type keyword struct {
	syntax string
	parse  func(p *parser, args []word) (action, error)
}

// errSyntax makes the parser show the statement's syntax.
var errSyntax = errors.New("syntax error in the arguments of a scenario statement")

var keywords map[string]keyword

func init() { // the parsers refer to the table
	keywords = map[string]keyword{
		"wait":        {"wait until CONDITION [within TIME]", (*parser).parseWait},
		"assert":      {"assert CONDITION [for TIME]", (*parser).parseAssert},
		"sleep":       {"sleep TIME", (*parser).parseSleep},
		"repeat":      {"repeat COUNT: STATEMENT", (*parser).parseRepeat},
		"meanwhile:":  {"meanwhile: STATEMENT", (*parser).parseMeanwhile},
		"after":       {"after TIME: STATEMENT", (*parser).parseAfter},
		"when":        {"when CONDITION: STATEMENT", (*parser).parseWhen},
		"join":        {"join", (*parser).parseJoin},
		"heal":        {"heal [FIRST WORDS OF A FAULT]", (*parser).parseHeal},
		"release":     {"release", (*parser).parseRelease},
		"start":       {"start NODE...", (*parser).parseRevive},
		"resume":      {"resume NODE...", (*parser).parseRevive},
		"sequence":    {"sequence NAME for TIME [seed NUMBER]", (*parser).parseSequence},
		"move":        {"move SLOTS GROUP", (*parser).parseMove},
		"lead":        {"lead NODE [GROUP]", (*parser).parseLead},
		"balance":     {"balance on, or balance off", (*parser).parseBalance},
		"add-node":    {"add-node", (*parser).parseAddNode},
		"remove-node": {"remove-node NODE", (*parser).parseRemoveNode},
		"workload":    {"workload NAME[,NAME...] [--clients N] [--think TIME] [--keys N] [--in-step] [--migrations]", (*parser).parseWorkload},
		"traffic":     {"traffic SLOTS RATE/s", (*parser).parseTraffic},
		"writers":     {"writers SLOTS CLIENTS", (*parser).parseWriters},
		"measure":     {"measure TIME", (*parser).parseMeasure},
	}
}

func faultKinds() (names []string) {
	for _, k := range faultinject.Kinds() {
		names = append(names, string(k.Kind))
	}
	return names
}

// parse reads a statement, which may be part of another.
func (p *parser) parse(words []word) (action, error) {
	if len(words) == 0 {
		return nil, errors.New("syntax error at end of line: expected a statement to run")
	}
	if p.depth++; p.depth > maxNesting {
		return nil, fmt.Errorf("statements are nested more than %d levels deep", maxNesting)
	}
	defer func() { p.depth-- }()
	first := words[0].text
	if n := assigned(words); n > 0 {
		return p.parseAssignment(words[:n], words[n+1:])
	}
	if k, ok := keywords[first]; ok {
		a, err := k.parse(p, words[1:])
		if errors.Is(err, errSyntax) {
			err = errors.New("usage: " + k.syntax)
		}
		return a, err
	}
	if slices.Contains(faultKinds(), first) {
		return p.parseFault(words)
	}
	switch err := checkBeginning(words); {
	case err != nil:
		return nil, err
	case isCommand(words):
		return p.parseCommand(words)
	case first == strings.ToUpper(first):
		return nil, unknownCommand(first)
	}
	err := spelling.Unknown("statement", first, statementNames())
	return nil, fmt.Errorf("%w (`raftkv fault --help` lists the faults)", err)
}

func unknownCommand(name string) error {
	var names []string
	for _, spec := range command.All() {
		names = append(names, strings.ToUpper(spec.Name))
	}
	return spelling.Unknown("Redis command", strings.ToUpper(name), names)
}

// cutHead splits "HEAD: STATEMENT".
func cutHead(words []word) (head, rest []word, ok bool) {
	at := slices.IndexFunc(words, func(w word) bool { return w.quote == 0 && strings.HasSuffix(w.text, ":") })
	if at < 0 {
		return nil, nil, false
	}
	head = slices.Clone(words[:at])
	if last := strings.TrimSuffix(words[at].text, ":"); last != "" {
		head = append(head, word{text: last})
	}
	return head, words[at+1:], true
}

func (p *parser) sample(name string) (string, error) {
	if value, ok := p.samples[name]; ok {
		return p.expanded.add(value)
	}
	return "", fmt.Errorf("%w (use single quotes for a literal $)", spelling.Unknown("variable", name, slices.Sorted(maps.Keys(p.samples))))
}

// sampleNode makes up the name of a node that differs from all others.
func (p *parser) sampleNode() string {
	p.sampled++
	return fmt.Sprint("node", p.sampled)
}
