package cluster

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/skeinlb/skein/cluster/internal/membership"
	"github.com/skeinlb/skein/cluster/internal/store"
	"github.com/skeinlb/skein/internal/base/limits"
	"github.com/skeinlb/skein/state"
	"github.com/skeinlb/skein/state/cert"
)

// Errors of founding and joining.
var (
	ErrJoinRefused = errors.New("the cluster refused")
	ErrMember      = errors.New("this host is already a member of a cluster")
	ErrPin         = errors.New("the host at that address does not belong to the cluster of the token, or the cluster's keys were replaced since")
)

// joinTime bounds one attempt at one address: a handshake, an election in between, two commits.
const joinTime = 15 * time.Second

// Newcomer is a host that founds or joins a cluster.
type Newcomer struct {
	Dir       string
	Name      string
	Advertise netip.AddrPort
	Role      state.Role
	Serve     bool             // A cluster that it founds serves without a majority.
	Level     int              // the newest level of commands that it applies; 0: state.Level
	Network   Network          // nil: Host
	Now       func() time.Time // nil: time.Now
}

func (n *Newcomer) prepare() error {
	if n.Network == nil {
		n.Network = Host{}
	}
	if n.Now == nil {
		n.Now = time.Now
	}
	if n.Level == 0 {
		n.Level = state.Level
	}
	if err := checkName(n.Name); err != nil {
		return err
	}
	if !n.Advertise.IsValid() || n.Advertise.Port() == 0 || n.Advertise.Addr().IsUnspecified() {
		return fmt.Errorf("advertise %v: write the address and port at which the other nodes reach this one", n.Advertise)
	}
	if id, err := loadIdentity(n.Dir); err == nil {
		return fmt.Errorf("%w: %s, as %s (in %s)", ErrMember, id.cluster, id.name, n.Dir)
	} else if !errors.Is(err, ErrNoCluster) {
		return fmt.Errorf("open %s: %w", n.Dir, err)
	} else if err := noCluster(n.Dir); !errors.Is(err, ErrNoCluster) {
		return err
	}
	if _, err := os.Stat(filepath.Join(n.Dir, store.FileName)); err == nil {
		return fmt.Errorf("%s has the log of a previous membership: move %s away first", n.Dir, n.Dir)
	}
	return os.MkdirAll(n.Dir, 0o700)
}

// Found makes a new cluster with this host as its first member: identity, authority and keys are written to n.Dir. The cluster comes
// to life when the host runs: the first command of its log is the one that Found wrote down. It returns the cluster's ID.
func Found(n Newcomer) (string, error) {
	if err := n.prepare(); err != nil {
		return "", err
	}
	now := n.Now()
	id := randomHex(8)
	ca, err := newCA(id, now)
	if err != nil {
		return "", fmt.Errorf("make the cluster's authority: %w", err)
	}
	key, err := ensureKey(n.Dir)
	if err != nil {
		return "", err
	}
	der, err := signNode(ca, key.Public(), id, n.Name, now)
	if err != nil {
		return "", fmt.Errorf("make the node's certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return "", err
	}
	first := state.Node{Name: n.Name, Advertise: n.Advertise, Role: n.Role, Fingerprint: fingerprint(leaf.RawSubjectPublicKeyInfo)}
	if founded := (state.View{Cluster: state.Cluster{Level: n.Level}}); founded.ReplacesKeys() {
		first.PublicKey = leaf.RawSubjectPublicKeyInfo
	}
	cmd := state.Encode(state.Found{
		ClusterID: id,
		CA:        ca,
		Gossip:    randomKey(),
		Heartbeat: randomKey(),
		Node:      first,
		At:        now,
		Level:     levelField(n.Level),
		Serve:     n.Serve,
	})
	if err := writeFile(filepath.Join(n.Dir, fileFound), cmd); err != nil {
		return "", err
	}
	if err := saveSealKey(n.Dir, cert.NewSealKey()); err != nil {
		return "", err
	}
	return id, saveIdentity(n.Dir, ca.CertPEM, certPEM(der))
}

// levelField is a level as commands say it: they say nothing of the first, which older versions read.
func levelField(level int) int {
	if level < 2 {
		return 0
	}
	return level
}

func readFound(dir string) ([]byte, error) { return os.ReadFile(filepath.Join(dir, fileFound)) }

func randomHex(n int) string {
	b := make([]byte, n)
	rand.Read(b)
	return hex.EncodeToString(b)
}

func randomKey() []byte {
	b := make([]byte, 32)
	rand.Read(b)
	return b
}

// found proposes the first command of a new cluster, as often as it takes.
func (c *Cluster) found(ctx context.Context) {
	cmd, err := readFound(c.dir)
	if err != nil {
		return // long since in the log, or never this node's business
	}
	for ctx.Err() == nil {
		if _, err := c.leadership.Wait(ctx, func(l Leadership) bool { return l.Self && l.Barrier }); err != nil {
			return
		}
		if !c.view().Founded() {
			if _, _, err := c.Propose(ctx, cmd); err != nil {
				c.log.Warn("the cluster could not be created", "err", err)
				continue
			}
			c.log.Info("cluster created", "cluster", c.ID())
		}
		if err := os.Remove(filepath.Join(c.dir, fileFound)); err != nil {
			c.log.Warn("the file with which the cluster was created could not be removed; it contains the CA's key", "err", err)
		}
		return
	}
}

// joinRequest is what a newcomer says. The secret is only ever sent to who owns the CA that the token pins.
type joinRequest struct {
	Token     string
	Secret    []byte
	Name      string
	Advertise netip.AddrPort
	Role      state.Role
	Request   []byte // certificate signing request, DER: proves that the newcomer has its key
	Level     int    `json:",omitempty"` // the newest level of commands that it applies; 0: it knows of none

	Now time.Time `json:",omitzero"` // by its clock
}

// joinAnswer makes a newcomer a member. All else comes through the log.
type joinAnswer struct {
	CA   []byte // PEM
	Cert []byte // PEM
	Seal []byte `json:",omitempty"` // see fileSeal; over the connection that the token's pin has proved, and nowhere else
}

// Join makes this host a member of the cluster that the token is for. It asks addr (if valid) and then the addresses in the token
// until one answers, ctx ends, or the cluster refuses. It may be called again: with the same Dir it is the same newcomer. The host
// is a member when it returns nil, and takes part when it runs. It returns the cluster's ID.
func Join(ctx context.Context, n Newcomer, addr netip.AddrPort, text string) (string, error) {
	t, err := parseToken(text)
	if err != nil {
		return "", err
	}
	if err := n.prepare(); err != nil {
		return "", err
	}
	key, err := ensureKey(n.Dir)
	if err != nil {
		return "", err
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: n.Name}}, key)
	if err != nil {
		return "", err
	}
	ask, err := json.Marshal(joinRequest{Token: t.id, Secret: t.secret, Name: n.Name, Advertise: n.Advertise, Role: n.Role, Request: csr, Level: n.Level, Now: n.Now()})
	if err != nil {
		return "", err
	}
	addrs := t.addrs
	if addr.IsValid() {
		others := slices.DeleteFunc(slices.Clone(addrs), func(a netip.AddrPort) bool { return a == addr })
		addrs = append([]netip.AddrPort{addr}, others...)
	}
	if len(addrs) == 0 {
		return "", errors.New("the token contains no address: give that of a member, as in `skein cluster join ADDRESS --token TOKEN`")
	}
	for {
		var all error
		foreign := 0
		for _, a := range addrs {
			b, err := joinAt(ctx, n, t, a, ask)
			if err == nil {
				return acceptJoin(n, t, key, b)
			}
			err = fmt.Errorf("join at %v: %w", a, err)
			if errors.Is(err, ErrJoinRefused) {
				return "", err
			}
			if errors.Is(err, ErrPin) {
				foreign++
			}
			all = errors.Join(all, err)
		}
		if foreign == len(addrs) {
			return "", all // trying again makes it no other cluster
		}
		retry := time.NewTimer(time.Second)
		select {
		case <-retry.C:
		case <-ctx.Done():
			retry.Stop()
			return "", all
		}
	}
}

// joinAt asks one address.
func joinAt(ctx context.Context, n Newcomer, t token, addr netip.AddrPort, ask []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	raw, err := n.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	stop := context.AfterFunc(ctx, func() { raw.Close() })
	defer stop()
	c := tls.Client(raw, &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{ALPNJoin},
		InsecureSkipVerify: true, // the pin decides
		VerifyConnection: func(cs tls.ConnectionState) error {
			chain := cs.PeerCertificates
			if len(chain) < 2 || !bytes.Equal(caPin(chain[1]), t.pin) {
				return ErrPin
			}
			id, _, err := certName(chain[0])
			if err != nil {
				return fmt.Errorf("%w: %w", ErrPin, err)
			}
			_, err = verify(chain[1], id, chain, n.Now(), keyring{})
			return err
		},
	})
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	if _, err := c.Write(appendFrame(nil, frame{kind: frameJoin, body: ask})); err != nil {
		return nil, err
	}
	f, err := readFrame(c, maxJoinFrame)
	if err != nil {
		return nil, fmt.Errorf("no response: %w", err)
	}
	switch f.kind {
	case frameOK:
		return f.body, nil
	case frameRefused:
		return nil, decodeRefusal(f.body)
	}
	return nil, errFrame
}

// acceptJoin checks the answer and writes the identity.
func acceptJoin(n Newcomer, t token, key *ecdsa.PrivateKey, b []byte) (string, error) {
	var a joinAnswer
	if err := json.Unmarshal(b, &a); err != nil {
		return "", fmt.Errorf("join: the response cannot be read: %w", err)
	}
	id, err := newIdentity(a.CA, a.Cert, key)
	if err != nil {
		return "", fmt.Errorf("join: the response is not for this host: %w", err)
	}
	if !bytes.Equal(caPin(id.ca), t.pin) || id.name != n.Name {
		return "", fmt.Errorf("join: %w", ErrPin)
	}
	if err := saveSealKey(n.Dir, a.Seal); err != nil {
		return "", err
	}
	return id.cluster, saveIdentity(n.Dir, a.CA, a.Cert)
}

// serveJoin answers a newcomer. Any member does; the leader decides.
func (c *Cluster) serveJoin(conn *tls.Conn, _ peer) {
	defer conn.Close()
	select {
	case c.joins <- struct{}{}:
		defer func() { <-c.joins }()
	default:
		return
	}
	conn.SetDeadline(time.Now().Add(joinTime))
	f, err := readFrame(conn, maxJoinFrame)
	if err != nil || f.kind != frameJoin {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), joinTime-time.Second)
	defer cancel()
	b, err := c.ask(ctx, frameJoin, f.body)
	reply := frame{kind: frameOK, id: f.id, body: b}
	if err != nil {
		reply = frame{kind: frameRefused, id: f.id, body: encodeRefusal(err)}
	}
	conn.Write(appendFrame(nil, reply))
}

// admit decides on the leader whether a newcomer becomes a member, and makes it one. A newcomer that asks again with the same key
// gets the same answer and uses the token up only once.
func (c *Cluster) admit(ctx context.Context, body []byte) ([]byte, error) {
	if l := c.leadership.Get(); !l.Self || !l.Barrier {
		return nil, ErrNoLeader
	}
	var r joinRequest
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, fmt.Errorf("%w: the request cannot be read", ErrJoinRefused)
	}
	return c.addMember(ctx, r, func(view *state.View, n state.Node) error {
		sum := sha256.Sum256(r.Secret)
		use := state.UseToken{ID: r.Token, SecretHash: sum[:], Role: r.Role, By: n.Fingerprint}
		if err := checkTokenEnd(view, use, c.opt.Now()); err != nil {
			return fmt.Errorf("%w: %w", ErrJoinRefused, err)
		}
		err := c.command(ctx, use)
		if errors.Is(err, state.ErrBadToken) {
			return fmt.Errorf("%w: %w", ErrJoinRefused, err) // it says how to get another
		}
		return err
	})
}

// checkLevel refuses a newcomer whose version cannot apply the cluster's log.
func checkLevel(v *state.View, level int) error {
	if max(1, level) < v.Level() {
		return fmt.Errorf("%w: the cluster is at level %d, and this host's version supports commands up to level %d: install the version that the cluster runs",
			ErrJoinRefused, v.Level(), max(1, level))
	}
	return nil
}

// addMember makes a newcomer a member if authorize accepts it, and returns its joinAnswer.
func (c *Cluster) addMember(ctx context.Context, r joinRequest, authorize func(*state.View, state.Node) error) ([]byte, error) {
	key, err := requestKey(r.Request)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrJoinRefused, err)
	}
	view := c.view()
	n := state.Node{Name: r.Name, Advertise: r.Advertise, Role: r.Role, Fingerprint: key.fingerprint}
	if view.ReplacesKeys() {
		n.PublicKey, n.Rotation = key.der, view.Rotation.Number
	}
	known, err := checkNewcomer(view, n)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrJoinRefused, err)
	}
	if c.roles(view).NameInUse(n.Name) { // This is no refusal, so the newcomer asks again.
		return nil, fmt.Errorf("the previous node %s is being removed", n.Name)
	}
	put := state.PutNode{Node: n}
	if view.Level() > 1 {
		put.Level = max(1, r.Level)
	}
	if !known {
		if err := checkLevel(view, r.Level); err != nil {
			return nil, err
		}
		if err := authorize(view, n); err != nil {
			return nil, err
		}
	}
	der, err := signNode(view.CA, key.public, view.Cluster.ID, n.Name, c.opt.Now(), r.Now, view.Revision.At)
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", n.Name, err)
	}
	if err := c.command(ctx, view.Annotate(put, state.Annotation{By: n.Name + "@" + n.Advertise.Addr().String(), At: c.opt.Now()})); err != nil {
		var no *state.Refusal
		if errors.As(err, &no) {
			return nil, fmt.Errorf("%w: %w", ErrJoinRefused, err)
		}
		return nil, err
	}
	c.log.Info("node joined", "peer", n.Name, "addr", n.Advertise, "role", n.Role)
	return json.Marshal(joinAnswer{CA: view.CA.CertPEM, Cert: chainPEM(der, view.Rotation.Links), Seal: c.SealKey()})
}

// checkTokenEnd refuses a token whose printed time has passed. The log refuses all other bad ones.
func checkTokenEnd(v *state.View, use state.UseToken, now time.Time) error {
	for _, t := range v.Tokens {
		if t.ID == use.ID && bytes.Equal(t.SecretHash, use.SecretHash) && t.Ended(now) {
			return fmt.Errorf("the token has expired at %s UTC, and the leader's clock shows %s; get a new one on a member: skein cluster token",
				t.Ends.Format(time.DateTime), now.UTC().Format(time.DateTime))
		}
	}
	return nil
}

// command applies a command on the leader; the error is the machine's refusal or that of the log.
func (c *Cluster) command(ctx context.Context, cmd state.Command) error {
	a, err := c.apply(ctx, state.Encode(cmd))
	if err != nil {
		return err
	}
	r, err := state.DecodeResult(a.result)
	if err != nil {
		return err
	}
	return r.Err()
}

// checkNewcomer says whether n may become a member. known: it already is, with the same key.
func checkNewcomer(v *state.View, n state.Node) (known bool, err error) {
	if err := checkName(n.Name); err != nil {
		return false, err
	}
	if n.Role != state.Balancer && n.Role != state.Witness {
		return false, fmt.Errorf("unknown role %q: write balancer or witness", n.Role)
	}
	if !n.Advertise.IsValid() {
		return false, errors.New("the request has no address at which the other nodes reach this host")
	}
	if v.Refused(n.Fingerprint) {
		return false, errors.New("this host has the key of a node that was removed: empty the cluster directory in its data_dir, and join again")
	}
	for _, m := range v.Nodes {
		switch {
		case m.Name == n.Name && m.Fingerprint == n.Fingerprint && m.Rotation < v.Rotation.Number:
			return false, errors.New("the keys of the cluster were replaced since this host has joined: remove the node, and join again")
		case m.Name == n.Name && m.Fingerprint == n.Fingerprint:
			known = true
		case m.Name == n.Name:
			return false, fmt.Errorf("a node named %s exists: choose another name, or remove that one with `skein node remove %s`", n.Name, n.Name)
		case m.Advertise == n.Advertise:
			return false, fmt.Errorf("%v is the address of node %s: remove that one with `skein node remove %s`, or advertise another", n.Advertise, m.Name, m.Name)
		}
	}
	if !known && len(v.Nodes) >= limits.Nodes {
		return false, fmt.Errorf("the cluster has %d nodes, and the limit is %d: remove one with `skein node remove NAME`", len(v.Nodes), limits.Nodes)
	}
	if v.Config != nil && !known {
		for _, vip := range v.Config.VIPs {
			if slices.ContainsFunc(vip.Addresses, func(p netip.Prefix) bool {
				return p.Addr() == n.Advertise.Addr() || slices.Contains(n.Heartbeat, p.Addr())
			}) {
				return false, fmt.Errorf("%v is an address of vip %s, which moves from node to node: advertise one that stays with this host", n.Advertise.Addr(), vip.Name)
			}
		}
	}
	return known, nil
}

type publicKey struct {
	public      *ecdsa.PublicKey
	fingerprint string
	der         []byte
}

// requestKey checks a certificate signing request and returns its key.
func requestKey(der []byte) (publicKey, error) {
	csr, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return publicKey{}, errors.New("the certificate signing request cannot be read")
	}
	if err := csr.CheckSignature(); err != nil {
		return publicKey{}, errors.New("the certificate signing request is not signed with its own key")
	}
	pub, ok := csr.PublicKey.(*ecdsa.PublicKey)
	if !ok || pub.Curve != elliptic.P256() && pub.Curve != elliptic.P384() {
		return publicKey{}, errors.New("the key is not ECDSA P-256 or P-384")
	}
	return publicKey{pub, fingerprint(csr.RawSubjectPublicKeyInfo), csr.RawSubjectPublicKeyInfo}, nil
}

// CreateToken makes a token with which uses hosts may join in that role until ttl has passed. The id is what may be logged of it.
func (c *Cluster) CreateToken(ctx context.Context, role state.Role, ttl time.Duration, uses int) (id, text string, err error) {
	return c.CreateTokenAnnotated(ctx, role, ttl, uses, state.Annotation{})
}

// CreateTokenAnnotated is CreateToken with the author and the reason for the history.
func (c *Cluster) CreateTokenAnnotated(ctx context.Context, role state.Role, ttl time.Duration, uses int, a state.Annotation) (id, text string, err error) {
	addrs := []netip.AddrPort{c.opt.Advertise}
	for _, n := range c.view().Nodes {
		if n.Name != c.name {
			addrs = append(addrs, n.Advertise)
		}
	}
	ca := c.identity.Load().ca
	if newest, err := parseCert(c.view().CA.CertPEM); err == nil {
		ca = newest // This node may not have replaced its certificate yet.
	}
	t := newToken(ca, addrs)
	a.At = c.opt.Now()
	put := state.PutToken{ID: t.id, SecretHash: t.hash(), Role: role, TTL: ttl, Uses: uses}
	if c.view().ReplacesKeys() {
		now, err := c.leaderClock(ctx) // That clock ends the token, and it may be wrong.
		if err != nil {
			return "", "", fmt.Errorf("make a token: %w", err)
		}
		put.Ends, put.By = now.Add(ttl), a.By
	}
	if err := c.propose(ctx, c.view().Annotate(put, a)); err != nil {
		return "", "", fmt.Errorf("make a token: %w", err)
	}
	return t.id, t.String(), nil
}

func (c *Cluster) leaderClock(ctx context.Context) (now time.Time, err error) {
	b, err := c.ask(ctx, frameClock, nil)
	if err == nil {
		err = now.UnmarshalBinary(b)
	}
	return now, err
}

// RemoveNode takes a node out of the cluster for good: its certificate is refused from now on and the shared keys are replaced.
// Before that it gives up its vote; ErrNeeded says why it cannot.
func (c *Cluster) RemoveNode(ctx context.Context, name string) error {
	return c.RemoveNodeFor(ctx, name, "")
}

// RemoveNodeFor is RemoveNode with who has asked for it, for the history.
func (c *Cluster) RemoveNodeFor(ctx context.Context, name, by string) error {
	return c.RemoveNodeAnnotated(ctx, name, state.Annotation{By: by})
}

// RemoveNodeAnnotated is RemoveNode with the author and the reason for the history.
func (c *Cluster) RemoveNodeAnnotated(ctx context.Context, name string, a state.Annotation) error {
	for begun := time.Now(); ; {
		err := c.releaseAndRemove(ctx, name, a)
		votesAgain := errors.Is(err, membership.ErrNotYet) && !errors.Is(err, ErrNeeded)
		if !votesAgain || time.Since(begun) >= releaseWait {
			return err
		}
	}
}

func (c *Cluster) releaseAndRemove(ctx context.Context, name string, a state.Annotation) error {
	if err := c.release(ctx, name); err != nil {
		return fmt.Errorf("remove node %s: %w", name, err)
	}
	removal := state.RemoveNode{Name: name, Gossip: randomKey(), Heartbeat: randomKey()}
	removal.Staged = c.view().Allows(state.Encode(state.RemoveNode{Staged: true})) == nil
	if a.By != "" && c.view().Remembers() {
		removal.By, removal.At = a.By, c.opt.Now()
	}
	if err := c.propose(ctx, c.view().Annotate(removal, a)); err != nil {
		return fmt.Errorf("remove node %s: %w", name, err)
	}
	return nil
}

func (c *Cluster) propose(ctx context.Context, cmd state.Command) error {
	b, err := c.ask(ctx, framePropose, state.Encode(cmd))
	if err != nil {
		return err
	}
	return resultOf(b)
}

// resultOf reads the answer to a proposal.
func resultOf(b []byte) error {
	if len(b) < 8 {
		return errFrame
	}
	r, err := state.DecodeResult(b[8:])
	if err != nil {
		return err
	}
	return r.Err()
}
