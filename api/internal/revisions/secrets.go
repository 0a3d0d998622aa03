package revisions

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/api/internal/handler"
	"github.com/skeinlb/skein/api/internal/phrase"
	"github.com/skeinlb/skein/api/internal/propose"
	"github.com/skeinlb/skein/config"
	"github.com/skeinlb/skein/internal/base/memory"
	"github.com/skeinlb/skein/internal/base/plaintext"
	model "github.com/skeinlb/skein/internal/config"
	"github.com/skeinlb/skein/internal/watch"
	"github.com/skeinlb/skein/state"
)

func secretOf(v *state.View, s state.Secret) document.SecretStatus {
	status := document.SecretStatus{Name: s.Name, Lines: []int{}, By: s.By, At: s.At}
	if v.Config != nil {
		for _, u := range v.Config.Secrets {
			if u.Name == s.Name {
				status.Lines = append(status.Lines, u.Pos.Line)
			}
		}
	}
	slices.Sort(status.Lines)
	return status
}

func (s *Handlers) GetSecrets(w http.ResponseWriter, r *http.Request) error {
	v := s.opts.Views.Get()
	l := document.SecretList{AsOf: s.peers.AsOf(), Secrets: []document.SecretStatus{}}
	for _, one := range v.Secrets {
		l.Secrets = append(l.Secrets, secretOf(v, one))
	}
	return handler.Answer(w, l)
}

// PutSecret stores a secret, sealed here before anything of it leaves this node. One that the configuration could not do with is refused.
func (s *Handlers) PutSecret(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("secret")
	var req document.SecretRequest
	if err := handler.Decode(r.Body, &req); err != nil {
		return err
	}
	switch {
	case !config.GoodName(name):
		return document.Errorf(document.CodeBadRequest, "use letters, digits, '-', '_' and '.', at most 63, a letter or digit first", "%q cannot be the name of a secret", name)
	case req.Value == "":
		return document.Errorf(document.CodeBadRequest, "", "the value is empty")
	case len(req.Value) > state.MaxSecret:
		return document.Errorf(document.CodeBadRequest, "", "the value has %d bytes, more than %d", len(req.Value), state.MaxSecret)
	}
	if model.IsPasswordFile(s.opts.Views.Get().Config, name) {
		req.Value = string(plaintext.AsPasswordFile([]byte(req.Value)))
	}
	if reached, err := s.proposer.Reached(r.Context(), func(v *state.View) string {
		return propose.When(s.hasSecret(v, name, req.Value), "secret %q has this value", name)
	}); err != nil {
		return err
	} else if reached {
		return s.answerSecret(w, name)
	}
	sealed, err := s.opts.Seal(state.SecretPurpose(name), []byte(req.Value))
	if err != nil {
		return document.Errorf(document.CodeConflict, "create the cluster again with this version, or run the command on another node", "the secret cannot be stored: %v", err)
	}
	if err := refuseLargeSecrets(s.opts.Views.Get(), name, sealed, memory.ReadLimit().Budget()); err != nil {
		return err
	}
	r = r.WithContext(context.WithValue(r.Context(), propose.MessageKey{}, s.concealer.Text(propose.MessageOf(r.Context()), req.Value)))
	r = propose.IfAtIndex(r, req.BasedOn, func(v *state.View) uint64 { have, _ := v.Secret(name); return have.Index })
	return s.changeSecret(w, r, name, state.PutSecret{Name: name, Value: sealed, By: handler.Author(r), At: time.Now()})
}

// checkSecret refuses a change of a secret with which the configuration does not work, or the one
// that the cluster restores unless the current one is confirmed.
func (s *Handlers) checkSecret(name string, cmd state.Command) error {
	v := s.opts.Views.Get()
	after, err := v.Preview(cmd)
	if err != nil {
		return nil // The log refuses it.
	}
	check := func(what string, conf *config.Config) error {
		if conf == nil || !slices.ContainsFunc(conf.Secrets, func(u config.SecretUse) bool { return u.Name == name }) {
			return nil
		}
		filled, err := after.Fill(conf, s.opts.Open)
		if err == nil {
			err = s.checkNewValue(v, conf, filled)
		}
		if err != nil {
			return document.Errorf(document.CodeBadRequest, "", "%s does not work with this value: %v; nothing was changed", what, err)
		}
		return nil
	}
	if err := check("the configuration", v.Config); err != nil {
		return err
	}
	if back, ok := v.Back(); ok && v.Unconfirmed != nil {
		conf, _ := config.Parse("stored", back.Text)
		return check(fmt.Sprintf("revision %d, which a rollback restores,", back.Number), conf)
	}
	return nil
}

// checkNewValue returns why the engine cannot run conf as it is filled now, if it can with the
// values of v. A late revocation list or a missing page must not keep a removed user in.
func (s *Handlers) checkNewValue(v *state.View, conf, filled *config.Config) error {
	err := s.opts.Check(filled)
	if err == nil {
		return nil
	}
	if present, unfilled := v.Fill(conf, s.opts.Open); unfilled == nil && s.opts.Check(present) != nil {
		return nil
	}
	return err
}

// changeSecret carries out a command that gives a secret another value.
func (s *Handlers) changeSecret(w http.ResponseWriter, r *http.Request, name string, cmd state.Command) error {
	if err := s.checkSecret(name, cmd); err != nil {
		return err
	}
	if _, err := s.proposer.Propose(r.Context(), cmd); err != nil {
		return err
	}
	s.opts.Log.Debug("secret set", "name", name, "by", handler.Author(r))
	return s.answerSecret(w, name)
}

func (s *Handlers) answerSecret(w http.ResponseWriter, name string) error {
	v := s.opts.Views.Get()
	now, ok := v.Secret(name)
	if !ok {
		return document.Errorf(document.CodeConflict, "", "secret %q has been removed in the meantime", name)
	}
	return handler.Answer(w, secretOf(v, now))
}

func (s *Handlers) DeleteSecret(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("secret")
	if reached, err := s.proposer.Reached(r.Context(), func(v *state.View) string { return propose.Absent("secret", name, secretNames(v)) }); err != nil {
		return err
	} else if reached {
		return handler.Answer(w, document.SecretRemoved{Name: name})
	}
	v := s.opts.Views.Get()
	one, ok := v.Secret(name)
	if !ok {
		return document.Errorf(document.CodeNotFound, phrase.Suggest(name, secretNames(v), "`skein secret list` shows all"), "there is no secret %q", name)
	}
	if lines := secretOf(v, one).Lines; len(lines) > 0 {
		i := slices.IndexFunc(v.Config.Secrets, func(u config.SecretUse) bool { return u.Name == name && u.Pos.Line == lines[0] })
		return document.Errorf(document.CodeConflict, "first delete it there and `skein apply`; to give it another value, `skein secret set "+name+"`",
			"secret %q is used in %s of the configuration", name, v.Config.Where(v.Config.Secrets[i].Pos))
	}
	if _, err := s.proposer.Propose(r.Context(), state.RemoveSecret{Name: name, By: handler.Author(r), At: time.Now()}); err != nil {
		return err
	}
	s.opts.Log.Debug("secret removed", "name", name, "by", handler.Author(r))
	return handler.Answer(w, document.SecretRemoved{Name: name})
}

func secretNames(v *state.View) []string {
	var names []string
	for _, s := range v.Secrets {
		names = append(names, s.Name)
	}
	return names
}

// fill puts the values of secrets into a configuration that is to be served. A secret that was set on another node a moment ago may be on its way.
func (s *Handlers) fill(ctx context.Context, views *watch.Value[*state.View], file string, c *config.Config) (*config.Config, error) {
	ctx, cancel := context.WithTimeout(ctx, propose.LogLag)
	defer cancel()
	v, _ := views.Wait(ctx, func(v *state.View) bool {
		return !slices.ContainsFunc(c.Secrets, func(u config.SecretUse) bool { _, ok := v.Secret(u.Name); return !ok })
	})
	for _, u := range c.Secrets {
		if u.Env {
			return nil, document.Errorf(document.CodeInvalidConfig, "write secret(\"NAME\"), and set its value with `skein secret set NAME`",
				"%s, line %d: %s works only with `skein run`; a cluster stores secrets itself; nothing was changed", u.Pos.File, u.Pos.Line, u)
		}
		if _, ok := v.Secret(u.Name); !ok {
			hint := phrase.Suggest(u.Name, secretNames(v), "")
			if hint == "" {
				hint = "first `skein secret set " + u.Name + "`"
			}
			return nil, document.Errorf(document.CodeInvalidConfig, hint, "%s, line %d: there is no secret %q; nothing was changed", u.Pos.File, u.Pos.Line, u.Name)
		}
	}
	filled, err := v.Fill(c, s.opts.Open)
	if err != nil {
		return nil, document.Errorf(document.CodeInvalidConfig, "", "%s: %v; nothing was changed", file, err)
	}
	return filled, nil
}
