package format

// A form is a way in which programs write the lines of their logs.
type form struct {
	name string
	// pattern is a line with its parts in braces; part.go says what they are. A blank stands for all
	// blanks and separators (- : | ,) between two parts. The first form that fits a line counts.
	pattern string
	// example tells what all of them tell: on 2024-05-06 at 12:00:01 UTC, a warning that says "disk slow".
	example string
	// share is the part of a file's lines that must have the form for it to count: lines of other forms
	// look like it.
	share float64
	// lab marks the forms of course projects. They count only in a file that speaks of Raft.
	lab bool

	parts []part
	inner bool // what is left of the line is a line of its own
	boxed bool // it is a message and pairs, each in brackets
	bit   uint // which of the forms with a share it is
	timed bool // it begins with a time
	month bool // that begins with a name
}

// forms are all that are known, but for JSON, pairs and what --pattern says.
var forms = []*form{
	// What collectors put before a line.
	{name: "syslog (RFC 5424)", pattern: "<{priority}>1 {structured}{line}", example: "<12>1 2024-05-06T12:00:01Z n1 raft 12 - - disk slow"},
	{name: "syslog (RFC 3164)", pattern: "<{priority}>{line}", example: "<12>May  6 12:00:01 n1 raft[12]: disk slow"},
	{name: "kubectl logs --prefix", pattern: "[pod/{node}/{_}]{line}", example: "[pod/n1/raft] 2024-05-06T12:00:01Z WARN disk slow"},
	{name: "goreman, foreman", pattern: "{time} {procfile}{line}", example: "12:00:01 n1 | 2024-05-06 12:00:01 WARN disk slow", share: .5},
	{name: "containerd", pattern: "{time} {stream}{line}", example: "2024-05-06T12:00:01.3Z stderr F 12:00:01.319 [main] WARN disk slow"},
	{name: "syslog", pattern: "{time} {node} {topic}[{number}]:{line}", example: "May  6 12:00:01 n1 raft[12]: WARN disk slow"},
	{name: "syslog without a process", pattern: "{month} {node} {topic}: {line}", example: "May  6 12:00:01 n1 raft: WARN disk slow"},
	{name: "syslog without a host", pattern: "{time} {topic}[{pid}]:{line}", example: "2024-05-06T12:00:01Z raft[1234]: WARN disk slow"},
	{name: "Heroku", pattern: "{time} {topic}[{node}]:{line}", example: "2024-05-06T12:00:01.1+00:00 raft[n1]: [WARN] disk slow"},
	{name: "kubectl logs --timestamps", pattern: "{time} {record}", example: `2024-05-06T12:00:01Z {"level":"warn","msg":"disk slow"}`},
	{name: "aws logs tail", pattern: "{time} {_} {json}", example: `2024-05-06T12:00:01+00:00 ecs/app/1 {"level":"warn","msg":"disk slow"}`},

	// Course projects: "Debugging by Pretty Printing" (blog.josejg.com/debugging-pretty), and what comes from it.
	// servers.go finds a server that stands in the message.
	{name: "lab with terms", pattern: "{ticks} T{term} {tag} {server?}{msg}", example: "000012 T0007 WARN S1 disk slow", share: .2, lab: true},
	{name: "lab with the server first", pattern: "{ticks} {server}{TAG?}{msg}", example: "000012 S1 WARN disk slow", share: .2, lab: true},
	{name: "lab", pattern: "{ticks} {tag} {server?}{msg}", example: "000012 WARN S1 disk slow", share: .2, lab: true},
	{name: "lab without topics", pattern: "{ticks} {subject}{msg}", example: "000012 Server 1 disk slow", share: .2, lab: true},
	{name: "lab with a clock", pattern: "{time} {tag} {server}{msg}", example: "2024/05/06 12:00:01 WARN S1 disk slow", share: .2, lab: true},
	{name: "lab with servers and a clock", pattern: "{time} {server}{msg}", example: "2024/05/06 12:00:01 [1] disk slow", share: .2, lab: true},
	{name: "lab with servers before a clock", pattern: "{server}{time} {msg}", example: "[S1] 2024/05/06 12:00:01 disk slow", share: .2, lab: true},
	{name: "lab with servers", pattern: "{server}{msg}", example: "[1] disk slow", share: .5, lab: true},

	// Forms in which the parts have places of their own.
	{name: "klog, glog", pattern: "{klog}{msg}", example: "W0506 12:00:01.234567   12 disk slow"},
	{name: "TiKV", pattern: "{time} [{level}] [{place}] [{boxes}", example: `[2024/05/06 12:00:01.234 +00:00] [WARN] [raft.rs:1177] ["disk slow"] [region_id=4]`, share: .001},
	{name: "GitHub Actions", pattern: "{time} ##[{level}]{msg}", example: "2024-05-06T12:00:01.1234567Z ##[warning]disk slow"},
	{name: "Monolog", pattern: "{time} {from}.{level!}: {msg}", example: "[2024-05-06 12:00:01] local.WARNING: disk slow"},
	{name: "comma-separated", pattern: "{time},{..level}{msg}", example: "2024-05-06 12:00:01,WARN,disk slow"},
	{name: "comma-separated in quotes", pattern: `"{time}","{level}","{quoted}`, example: `"2024-05-06 12:00:01","WARN","disk slow"`},
	{name: "NATS", pattern: "[{number}] {time} [{level}] {msg}", example: "[7] 2024/05/06 12:00:01.1 [WRN] disk slow"},
	{name: "Ruby", pattern: "{_}, [{time} #{number}] {level} -- {msg}", example: "W, [2024-05-06T12:00:01.100000 #12]  WARN -- : disk slow"},
	{name: "logrus on a terminal", pattern: "{level}[{seconds}] {msg}", example: "WARN[0012] disk slow"},
	{name: "dmesg", pattern: "[{uptime}] {msg}", example: "[   12.345678] disk slow", share: .5},
	{name: "Redis", pattern: "{process} {time}{sign}{msg}", example: "12:M 06 May 2024 12:00:01.234 # disk slow"},
	{name: "Redis 2", pattern: "[{number}] {time}{sign}{msg}", example: "[12] 06 May 12:00:01.234 # disk slow"},
	{name: "Quorum", pattern: "raft{time} {level}: {msg}", example: "raft2024/05/06 12:00:01.315 WARN: disk slow"},
	{name: "VDSM", pattern: "{from}::{level}::{time}::{msg}", example: "MainThread::WARNING::2024-05-06 12:00:01,101::disk slow"},
	{name: "Blue Gene", pattern: "- {_} {_} {node} {time} {_} RAS {topic} {level} {msg}", example: "- 1714996801 2024.05.06 n1 2024-05-06-12.00.01.234567 n1 RAS KERNEL WARNING disk slow"},

	// What most programs write: a time, a level and a message, with other words between them.
	{name: "time, level", pattern: "{time} {..level}{msg}", example: "2024-05-06 12:00:01,234 [main] WARN disk slow"},
	{name: "PostgreSQL, more of a line", pattern: "{time} [{number}] {more}: {msg}", example: "2024-05-06 12:00:01.095 UTC [12] DETAIL:  disk slow"},
	{name: "time", pattern: "{time} {msg}", example: "2024-05-06 12:00:01 disk slow"},
	{name: "docker compose", pattern: "{container}{line}", example: "n1-1  | 2024-05-06T12:00:01Z WARN disk slow"},
	{name: "docker compose without numbers", pattern: "{service}{line}", example: "n1 | 2024-05-06T12:00:01Z WARN disk slow", share: .5},
	{name: "Celery", pattern: "[{time}: {level}/{from}] {msg}", example: "[2024-05-06 12:00:01,758: WARNING/MainProcess] disk slow"},
	{name: "env_logger", pattern: "[{time} {level} {topic}] {msg}", example: "[2024-05-06T12:00:01Z WARN  raft] disk slow"},
	{name: "level, time", pattern: "{LEVEL} {..time} {msg}", example: "WARN  [main] 2024-05-06 12:00:01,234 disk slow"},
	{name: "words, time, level", pattern: "{..time} {..level}{msg}", example: "[raft] 2024/05/06 12:00:01 [WARN]  disk slow"},
	{name: "words, time", pattern: "{..time} {msg}", example: "10.0.0.9 - - [06/May/2024:12:00:01 +0000] disk slow"},
	{name: "stern", pattern: "{node} {_} {record}", example: `n1 raft {"ts":"2024-05-06T12:00:01Z","level":"warn","msg":"disk slow"}`, share: .5},
	{name: "topic, level", pattern: "[{topic}] [{level}] {msg}", example: "[GIN-debug] [WARNING] disk slow"},
	{name: "level", pattern: "{LEVEL} {msg}", example: "WARNING: disk slow"},
}
