package page

import (
	"context"
	"io"
	"net/http"
)

// Options say where the page is served, and to whom.
type Options struct {
	// Node is the id of the node that serves the page. All its neighbours then do, too: a page
	// that loses its node goes on at another one. Empty: a program beside the cluster serves it.
	Node string
	// Peers returns the HTTP addresses of those neighbours, without waiting for any of them. It may be nil.
	Peers func(context.Context) []string
	// Names are the host names of this server, besides localhost and IP addresses. Requests for
	// another host are refused: its name could be one that a foreign page made point here.
	Names []string
	// Password asks for the password before it lets a request pass. Nil: there is none, and
	// actions are accepted only from this machine.
	Password func(http.Handler) http.Handler
	// Report writes the run until now as a file, with WriteReport. Nil: there is none to save.
	Report func(w io.Writer) error
	// Scenarios plays scenarios. Nil: this server cannot.
	Scenarios Scenarios
	// Stopping closes when the server stops: pages are let go then. It may be nil.
	Stopping <-chan struct{}
}

// Scenarios starts the cluster of a scenario. Its routes are below /scenario/, unless this is the playground.
type Scenarios interface {
	// Library returns the scenarios that the page offers.
	Library() []ScenarioFile
	// Open ends the last scenario, and starts the one with this text or built-in name unless it is empty.
	Open(ctx context.Context, text string) error
}

// ScenarioFile is a scenario's name, lesson and text.
type ScenarioFile struct {
	Name   string `json:"name"`
	Lesson string `json:"lesson"`
	Text   string `json:"text"`
}
