package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"time"
)

// certificates makes one with each kind of key, signed by itself; every file holds chain and key, as HAProxy wants them.
func certificates() (map[string]string, error) {
	ec, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	rs, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for name, key := range map[string]crypto.Signer{"ecdsa.pem": ec, "rsa.pem": rs} {
		if files[name], err = selfSigned("bench.example", key); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// selfSigned returns a certificate for a host, followed by its key.
func selfSigned(host string, key crypto.Signer) (string, error) { return signedBy(host, key, key) }

// signedBy is selfSigned with another key's signature.
func signedBy(host string, key, signer crypto.Signer) (string, error) {
	about := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: host}, DNSNames: []string{host},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 0, 90),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	cert, err := x509.CreateCertificate(rand.Reader, about, about, key.Public(), signer)
	if err != nil {
		return "", fmt.Errorf("sign a certificate for %s: %w", host, err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", err
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})), nil
}
