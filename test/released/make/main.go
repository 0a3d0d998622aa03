// Command make stores the data that test/released opens: what a cluster of a released version has on one of its nodes, as it left it, with the
// checksum that this version had of it, and a backup. It is run once for each version that stores another format:
//
//	git worktree add /tmp/old COMMIT && (cd /tmp/old && go build -o skein ./cmd/skein)
//	go run ./test/released/make -skein /tmp/old/skein -o test/released/testdata/COMMIT
package main

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/skeinlb/skein/api/client"
	"github.com/skeinlb/skein/api/document"
	"github.com/skeinlb/skein/demo/fleet"
	"github.com/skeinlb/skein/internal/lab"
)

// Stored is what the version said of its data.
type Stored struct {
	Index    uint64 `json:"index"`    // applied
	Snapshot uint64 `json:"snapshot"` // index of the newest; 0: there is none
	Sum      uint32 `json:"sum"`      // of the state
}

const config = `# Stored by a released version: it must open whole in every later one.
cluster {
  failover_after   = "2s"
  connection_grace = "5s"
}

vip "public" {
  address = "198.18.0.100/24"
  prefer  = ["lb2"]
}

list "banned" {
  cidrs = ["203.0.113.0/24"]
}

map "sites" {}

site "wiki.internal:8443" {
  redirect = "https://shop.example.com/"
  rule "/admin/*" { allow = "198.51.100.0/24" }
}

frontend "shop" {
  vip          = "public"
  http         = 80
  https        = 443
  certificates = ["shop"]
  deny         = ["banned", "192.0.2.0/24"]
  backend      = "shop"
  request_headers {
    set = { X-Key = secret("key") }
  }
  route "sites" { backend = map("sites") }
}

backend "shop" {
  balance = "least_conn"
  check "http" { path = "/healthz" }
  sticky "table" {
    key = client
    ttl = "1h"
  }
  server "web1" { address = "198.18.1.1:80" }
  server "web2" { address = "198.18.1.2:80" }
  server "web3" { address = "198.18.1.3:80" }
}
`

func main() {
	if err := errors.Join(lab.Enter(), run()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	skein := flag.String("skein", "", "the binary of that version")
	out := flag.String("o", "", "the files are called so, with what they are behind it")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "skein-released-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	world, err := lab.New(slog.New(slog.DiscardHandler))
	if err != nil {
		return err
	}
	defer world.Close()
	f := &fleet.Fleet{World: world, Binary: *skein, Dir: dir}
	for _, name := range []string{"lb1", "lb2", "lb3"} {
		if _, err := f.Add(name); err != nil {
			return err
		}
	}
	if err := f.Boot(ctx, func(node, command string) { fmt.Println(node+":", command) }); err != nil {
		return err
	}
	if err := adoptSecret(ctx, f.Nodes()[0], dir); err != nil {
		return err
	}
	if err := fill(ctx, f.Nodes()[0], dir, *out+".backup"); err != nil {
		return err
	}
	n := f.Nodes()[2] // drained: it has nothing to give away when it stops, which would change the state
	if err := store(ctx, n, *out+"-log"); err != nil {
		return err
	}
	if err := errors.Join(n.Start(), n.Ready(ctx)); err != nil {
		return err
	}
	fmt.Println("writing until there is a snapshot ...")
	if err := churn(ctx, n); err != nil {
		return err
	}
	return store(ctx, n, *out+"-snapshot")
}

// adoptSecret gives n a secret_file, whose hash the cluster then stores.
func adoptSecret(ctx context.Context, n *fleet.Node, dir string) error {
	secret, file := filepath.Join(dir, "cluster.secret"), filepath.Join(n.Dir, "node.hcl")
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	text = fmt.Appendf(text, "members = [%q]\nsecret_file = %q\n", n.Host.Addr, secret)
	err = errors.Join(os.WriteFile(secret, []byte(rand.Text()+rand.Text()), 0o600), os.WriteFile(file, text, 0o600))
	if err != nil {
		return err
	}
	if out, err := n.Skein(ctx, "reload"); err != nil {
		return fmt.Errorf("reload: %w\n%s", err, out)
	}
	return nil
}

// fill has the cluster store one of everything, and writes a backup of it.
func fill(ctx context.Context, n *fleet.Node, dir, backup string) error {
	const password = "correct horse" // also the secret and the passphrase
	passphrase := filepath.Join(dir, "passphrase")
	if err := os.WriteFile(passphrase, []byte(password), 0o600); err != nil {
		return err
	}
	c := client.New(n.Socket())
	defer c.Close()
	if _, err := c.AddUser(ctx, "ann", document.UserRequest{Role: "operator", Password: password}); err != nil {
		return err
	}
	if _, err := c.SetSecret(ctx, "key", document.SecretRequest{Value: password}); err != nil {
		return err
	}
	// A secret above 64 KiB raises the cluster to level 13.
	if _, err := c.SetSecret(ctx, "large", document.SecretRequest{Value: strings.Repeat("x", 65<<10)}); err != nil {
		return err
	}
	backup, err := filepath.Abs(backup)
	if err != nil {
		return err
	}
	file, err := certificate(dir)
	if err != nil {
		return err
	}
	text := filepath.Join(dir, "edge.hcl")
	if err := os.WriteFile(text, []byte(config), 0o600); err != nil {
		return err
	}
	edited := filepath.Join(dir, "edited.hcl")
	if err := os.WriteFile(edited, []byte(config+"# This is rolled back.\n"), 0o600); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"cert", "import", "shop", file},
		{"apply", text, "-m", "stored for later versions"},
		{"server", "add", "shop/web4", "198.18.1.4:80"}, // This raises the cluster to level 14.
		{"apply", edited},
		{"rollback", "--confirm", "1h"},
		{"confirm"},
		{"map", "set", "sites", "a.example.com", "shop"},
		{"user", "token", "ann", "--for", "366d"},
		{"server", "drain", "shop/web2", "shop/web3"},
		{"server", "weight", "shop/web2", "7"},
		{"server", "disable", "shop/web1", "--yes"},
		{"list", "add", "banned", "198.18.0.77"},
		{"ban", "add", "198.18.0.78"},
		{"node", "drain", "lb3"},
		{"cluster", "token"},
		{"backup", backup, "--passphrase-file", passphrase},
	} {
		if out, err := n.Skein(ctx, args...); err != nil {
			return fmt.Errorf("%v: %w\n%s", args, err, out)
		}
	}
	return nil
}

func certificate(dir string) (string, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "shop.example.com"}, DNSNames: []string{"shop.example.com"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(50, 0, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return "", err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", err
	}
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	path := filepath.Join(dir, "shop.pem")
	return path, os.WriteFile(path, text, 0o600)
}

// churn writes until the node has made a snapshot.
func churn(ctx context.Context, n *fleet.Node) error {
	c := client.New(n.Socket())
	defer c.Close()
	for {
		r, err := c.Node(ctx)
		if err != nil || r.Raft.SnapshotIndex > 0 {
			return err
		}
		fmt.Printf("\r%d entries", r.Raft.AppliedIndex)
		var writing sync.WaitGroup
		failures := make([]error, 32)
		for i := range failures {
			writing.Go(func() {
				// A list's entry is the cheapest change. Each round leaves the list as it was.
				entry := []string{fmt.Sprint("198.18.2.", i)}
				for range 20 {
					_, added := c.SetList(ctx, "banned", document.ListRequest{Add: entry, Brief: true})
					_, cleared := c.SetList(ctx, "banned", document.ListRequest{Clear: entry, Brief: true})
					failures[i] = cmp.Or(failures[i], added, cleared)
				}
			})
		}
		writing.Wait()
		if err := cmp.Or(failures...); err != nil {
			return err
		}
	}
}

// store stops the node and packs its directory.
func store(ctx context.Context, n *fleet.Node, name string) error {
	c := client.New(n.Socket())
	defer c.Close()
	r, err := c.Node(ctx)
	if err != nil {
		return err
	}
	if err := n.Stop(ctx); err != nil {
		return err
	}
	said, err := json.MarshalIndent(Stored{r.Raft.AppliedIndex, r.Raft.SnapshotIndex, r.State.Sum}, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(name+".json", append(said, '\n'), 0o644); err != nil {
		return err
	}
	f, err := os.Create(name + ".tar.gz")
	if err != nil {
		return err
	}
	packed, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		return err
	}
	w := tar.NewWriter(packed)
	root := os.DirFS(n.Data)
	err = fs.WalkDir(root, "cluster", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		b, err := fs.ReadFile(root, path)
		if err != nil {
			return err
		}
		if err := w.WriteHeader(&tar.Header{Name: path, Mode: 0o600, Size: int64(len(b))}); err != nil {
			return err
		}
		_, err = w.Write(b)
		return err
	})
	return errors.Join(err, w.Close(), packed.Close(), f.Close())
}
