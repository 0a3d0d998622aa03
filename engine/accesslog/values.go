package accesslog

import (
	"cmp"
	"crypto/tls"
	"encoding/hex"
	"slices"
	"strconv"

	"github.com/skeinlb/skein/internal/base/variable"
)

// tlsVersions has the names that OpenSSL uses, and so the logs of other programs.
var tlsVersions = map[uint16]string{tls.VersionTLS10: "TLSv1", tls.VersionTLS11: "TLSv1.1", tls.VersionTLS12: "TLSv1.2", tls.VersionTLS13: "TLSv1.3"}

// cipherSuites replaces tls.CipherSuiteName, which allocates.
var cipherSuites = slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites())

// AppendValue appends a value of e, without any escapes. One that e lacks is empty.
func (r *Ring) AppendValue(b []byte, k variable.Key, e *Entry) []byte {
	return r.form.value(b, k, r.log.node, e)
}

func (f *form) value(b []byte, k variable.Key, node string, e *Entry) []byte {
	switch k {
	case variable.Node:
		return append(b, node...)
	case variable.Frontend:
		return append(b, e.Frontend...)
	case variable.Peer:
		return cmp.Or(e.Peer, e.Client.Addr()).AppendTo(b)
	case variable.ClientPort:
		return strconv.AppendInt(b, int64(e.Client.Port()), 10)
	case variable.TLSVersion:
		return append(b, tlsVersions[e.TLSVersion]...)
	case variable.TLSCipher:
		if i := slices.IndexFunc(cipherSuites, func(s *tls.CipherSuite) bool { return s.ID == e.TLSCipher }); i >= 0 {
			return append(b, cipherSuites[i].Name...)
		}
	case variable.Protocol:
		if !e.TCP {
			return e.appendVersion(b)
		}
	case variable.Status:
		if e.Status != 0 {
			return strconv.AppendInt(b, int64(e.Status), 10)
		}
	case variable.Site:
		return append(b, e.Site...)
	case variable.Route:
		return append(b, e.Route...)
	case variable.Backend:
		return append(b, e.Backend...)
	case variable.ServerName:
		if e.ServerAddress.IsValid() || e.ServerSocket != "" {
			return append(b, e.Server...)
		}
	case variable.ServerAddress:
		return append(e.ServerAddress.AppendTo(b), e.ServerSocket...)
	case variable.Retries:
		return strconv.AppendInt(b, int64(e.Retries), 10)
	case variable.RequestMs:
		return appendMillis(b, "", e.Request)
	case variable.QueueMs:
		return appendMillis(b, "", e.Queue)
	case variable.ConnectMs:
		return appendMillis(b, "", e.Connect)
	case variable.ResponseMs:
		return appendMillis(b, "", e.Response)
	case variable.TotalMs:
		return appendMillis(b, "", e.Total)
	case variable.ConnectSeconds:
		return appendSeconds(b, e.Connect)
	case variable.ResponseSeconds:
		return appendSeconds(b, e.Response)
	case variable.TotalSeconds:
		return appendSeconds(b, e.Total)
	case variable.TraceID:
		if e.Trace != [16]byte{} {
			return hex.AppendEncode(b, e.Trace[:])
		}
	case variable.DryRun:
		return append(b, e.DryRun...)
	case variable.Time:
		f.at(e.Start)
		return append(appendDigits(append(append(b, f.json[:]...), '.'), e.Start%1e9/1e3, 6), 'Z')
	case variable.TimeLocal:
		f.at(e.Start)
		return append(append(b, f.clf[:]...), f.zone[:]...)
	case variable.TimeUnix:
		return appendSeconds(b, e.Start)
	case variable.Target:
		return append(b, e.Target...)
	case variable.RequestLine:
		if e.Method != nil {
			b = append(append(b, e.Method...), ' ')
			return e.appendVersion(append(append(b, e.Target...), ' '))
		}
	case variable.BytesIn:
		return strconv.AppendInt(b, e.In, 10)
	case variable.BytesOut:
		return strconv.AppendInt(b, e.Out, 10)
	case variable.Cause:
		return append(b, e.Cause...)
	case variable.Termination:
		return append(b, e.Code[:]...)
	}
	return b
}

func appendSeconds(b []byte, ns int64) []byte {
	if ns < 0 {
		return b
	}
	return appendDigits(append(strconv.AppendInt(b, ns/1e9, 10), '.'), ns%1e9/1e6, 3)
}
