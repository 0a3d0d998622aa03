package config

import model "github.com/skeinlb/skein/internal/config"

// These are the constants of the model, which documents them.
const (
	LetsEncrypt    = model.LetsEncrypt
	LocalAuthority = model.LocalAuthority
	LocalRoot      = model.LocalRoot

	RoundRobin       = model.RoundRobin
	LeastConn        = model.LeastConn
	SourceHash       = model.SourceHash
	LeastTime        = model.LeastTime
	Random           = model.Random
	Hash             = model.Hash
	First            = model.First
	Single           = model.Single
	CheckICMP        = model.CheckICMP
	CheckTCP         = model.CheckTCP
	CheckHTTP        = model.CheckHTTP
	CheckGRPC        = model.CheckGRPC
	CheckFiles       = model.CheckFiles
	CheckDNS         = model.CheckDNS
	CheckPostgres    = model.CheckPostgres
	CheckMySQL       = model.CheckMySQL
	CheckRedis       = model.CheckRedis
	CheckSMTP        = model.CheckSMTP
	CheckLDAP        = model.CheckLDAP
	CheckScript      = model.CheckScript
	CheckUDP         = model.CheckUDP
	AttributeStays   = model.AttributeStays
	AttributeAdded   = model.AttributeAdded
	AttributeRemoved = model.AttributeRemoved

	Added   = model.Added
	Removed = model.Removed
	Changed = model.Changed

	Serve         = model.Serve
	Stop          = model.Stop
	PairTiebreak  = model.PairTiebreak
	PairAvailable = model.PairAvailable

	And        = model.And
	Or         = model.Or
	Not        = model.Not
	Equal      = model.Equal
	OneOf      = model.OneOf
	InCIDR     = model.InCIDR
	InList     = model.InList
	StartsWith = model.StartsWith
	Matches    = model.Matches
	HasServers = model.HasServers
	Present    = model.Present
	Less       = model.Less
	AtMost     = model.AtMost
	Greater    = model.Greater
	AtLeast    = model.AtLeast

	HTTP    = model.HTTP
	TCP     = model.TCP
	UDP     = model.UDP
	AnyBody = model.AnyBody

	Error       = model.Error
	Warning     = model.Warning
	MaxFindings = model.MaxFindings

	MaxSize = model.MaxSize

	FromConsul     = model.FromConsul
	FromKubernetes = model.FromKubernetes
	FromFile       = model.FromFile
	FromURL        = model.FromURL

	ForwardProxy  = model.ForwardProxy
	ForwardNAT    = model.ForwardNAT
	ForwardDirect = model.ForwardDirect

	HookHeld     = model.HookHeld
	HookReleased = model.HookReleased
	HookFit      = model.HookFit
	HookStop     = model.HookStop
	HookUnfit    = model.HookUnfit
	MaxPrograms  = model.MaxPrograms

	Answered   = model.Answered
	DropReset  = model.DropReset
	DropSilent = model.DropSilent

	FromCrowdSec = model.FromCrowdSec
	Bans         = model.Bans

	SyslogLocal     = model.SyslogLocal
	SyslogRFC3164   = model.SyslogRFC3164
	SyslogRFC5424   = model.SyslogRFC5424
	LogJSON         = model.LogJSON
	LogHAProxy      = model.LogHAProxy
	LogCombined     = model.LogCombined
	LogOwn          = model.LogOwn
	RecordFull      = model.RecordFull
	RecordAnonymous = model.RecordAnonymous
	RecordOff       = model.RecordOff

	MaxMapKey = model.MaxMapKey

	DefaultPort = model.DefaultPort
	Balancer    = model.Balancer
	Witness     = model.Witness

	PathAsSent            = model.PathAsSent
	PathDecode            = model.PathDecode
	PathDecodeSlashes     = model.PathDecodeSlashes
	PathDecodeBackslashes = model.PathDecodeBackslashes
	PathDropParameters    = model.PathDropParameters
	PathMergeSlashes      = model.PathMergeSlashes
	PathResolveDots       = model.PathResolveDots
	PathRunScripts        = model.PathRunScripts
	PathIgnoreFinalSlash  = model.PathIgnoreFinalSlash

	Withheld = model.Withheld

	TLS12 = model.TLS12
	TLS13 = model.TLS13
	TLS10 = model.TLS10
	TLS11 = model.TLS11

	FieldMethod         = model.FieldMethod
	FieldHost           = model.FieldHost
	FieldPath           = model.FieldPath
	FieldHeader         = model.FieldHeader
	FieldQuery          = model.FieldQuery
	FieldCookie         = model.FieldCookie
	FieldClient         = model.FieldClient
	FieldSNI            = model.FieldSNI
	FieldCertificate    = model.FieldCertificate
	FieldScheme         = model.FieldScheme
	FieldPort           = model.FieldPort
	FieldURI            = model.FieldURI
	FieldRequestID      = model.FieldRequestID
	FieldStatus         = model.FieldStatus
	FieldGroup          = model.FieldGroup
	FieldDestination    = model.FieldDestination
	FieldUser           = model.FieldUser
	FieldRawPath        = model.FieldRawPath
	FieldMap            = model.FieldMap
	FieldCountry        = model.FieldCountry
	FieldVariable       = model.FieldVariable
	FieldResponseHeader = model.FieldResponseHeader

	HMACEnforce     = model.HMACEnforce
	HMACPermissive  = model.HMACPermissive
	HMACReceiveOnly = model.HMACReceiveOnly
)

// These lists of words must not be changed.
var (
	RetryReasons = model.RetryReasons

	HookEvents = model.HookEvents

	EventKinds = model.EventKinds

	CertificateWords = model.CertificateWords
)
