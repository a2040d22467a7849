package httpapi

import (
	"bytes"
	"io"
	"net/http"
	"time"

	"raftkv/kv/frontend/budget"
)

// Requests on keys count toward the node's budget for clients, like Redis commands. Each has an account in its context, which keeps
// its credit until the response has been written.

const errNoCredit = "BUSY other clients hold the memory for replies (flag --client-memory); nothing was done, try again"

// withAccount gives the requests of a route an account.
func (h *handler) withAccount(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		client := &accountWriter{ResponseWriter: w}
		client.account = h.opts.Memory.Open(client)
		defer client.account.Close()
		next(client, r.WithContext(budget.NewContext(r.Context(), client.account)))
	}
}

// accountWriter tells an account while the client is slow to read.
type accountWriter struct {
	http.ResponseWriter
	account *budget.Account
}

// Unwrap is for http.ResponseController.
func (w *accountWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Expel implements budget.Client.
func (w *accountWriter) Expel() {
	control := http.NewResponseController(w.ResponseWriter)
	control.SetReadDeadline(time.Unix(1, 0))
	control.SetWriteDeadline(time.Unix(1, 0))
}

func (w *accountWriter) Write(b []byte) (written int, err error) {
	w.account.Raise(budget.Replies, int64(len(b)))
	defer w.account.Resume()
	for {
		w.account.Stall()
		n, err := w.ResponseWriter.Write(b[written:min(len(b), written+writeChunkSize)])
		written += n
		if err != nil || written == len(b) {
			return written, err
		}
	}
}

// accountReader tells an account while the client is slow to send.
type accountReader struct {
	io.Reader
	account *budget.Account
}

func (r accountReader) Read(b []byte) (int, error) {
	r.account.Stall()
	defer r.account.Resume()
	return r.Reader.Read(b)
}

// readValue reads the body of a PUT. A large one waits for credit, of which it takes factor bytes for each of its own. The wait does not
// count toward BodyTimeout.
func (h *handler) readValue(w http.ResponseWriter, r *http.Request, factor int64) ([]byte, error) {
	account, most := budget.FromContext(r.Context()), int64(h.opts.MaxValue)
	body := accountReader{http.MaxBytesReader(w, r.Body, most), account}
	var value bytes.Buffer
	size := min(r.ContentLength, most)
	if size < 0 { // its beginning shows whether it is small
		_, err := io.CopyN(&value, body, budget.Free)
		if err == io.EOF { //nolint:errorlint // a body that is cut short has another error
			return value.Bytes(), nil
		}
		if err != nil {
			return nil, err
		}
		size = most
	}
	if !account.Acquire(r.Context(), budget.Input, factor*size) {
		return nil, r.Context().Err()
	}
	if account.Waits() > 0 {
		http.NewResponseController(w).SetReadDeadline(time.Now().Add(BodyTimeout))
	}
	if r.ContentLength >= 0 {
		value.Grow(int(size) + bytes.MinRead)
	}
	_, err := value.ReadFrom(body)
	return value.Bytes(), err
}
