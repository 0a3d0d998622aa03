package config

import model "github.com/skeinlb/skein/internal/config"

// These are the types of the model. [github.com/skeinlb/skein/internal/config] documents them.
type (
	ACME            = model.ACME
	DNS             = model.DNS
	ExternalAccount = model.ExternalAccount

	Balance         = model.Balance
	Backend         = model.Backend
	BackendTLS      = model.BackendTLS
	BackendTimeouts = model.BackendTimeouts
	StickyCookie    = model.StickyCookie
	StickyTable     = model.StickyTable
	StickyKey       = model.StickyKey
	Server          = model.Server
	CheckKind       = model.CheckKind
	Check           = model.Check
	Expect          = model.Expect
	StatusRange     = model.StatusRange
	ParamText       = model.ParamText
	ServerEntry     = model.ServerEntry
	ServerCookies   = model.ServerCookies
	Attribute       = model.Attribute

	HashKey        = model.HashKey
	Retries        = model.Retries
	Queue          = model.Queue
	Outlier        = model.Outlier
	Reasons        = model.Reasons
	CircuitBreaker = model.CircuitBreaker
	Share          = model.Share
	Split          = model.Split
	SplitEntry     = model.SplitEntry
	SplitState     = model.SplitState
	RouteKey       = model.RouteKey

	Bandwidth = model.Bandwidth

	BGP       = model.BGP
	BGPPeer   = model.BGPPeer
	Community = model.Community

	ChangeKind = model.ChangeKind
	Change     = model.Change

	Agent     = model.Agent
	CheckStep = model.CheckStep
	Pattern   = model.Pattern
	Script    = model.Script
	Sentinels = model.Sentinels

	ChangeSettings  = model.ChangeSettings
	WithoutMajority = model.WithoutMajority
	Pairing         = model.Pairing
	PairMode        = model.PairMode

	Cond    = model.Cond
	CondOp  = model.CondOp
	Operand = model.Operand

	Condition = model.Condition

	Config           = model.Config
	Pos              = model.Pos
	VIP              = model.VIP
	VRRP             = model.VRRP
	VRRPUnicast      = model.VRRPUnicast
	Mode             = model.Mode
	Frontend         = model.Frontend
	Listener         = model.Listener
	FrontendTimeouts = model.FrontendTimeouts
	MinRate          = model.MinRate
	Caps             = model.Caps
	Limit            = model.Limit
	Rate             = model.Rate
	HeaderEdits      = model.HeaderEdits
	HeaderReplace    = model.HeaderReplace
	Header           = model.Header
	Pair             = model.Pair
	Route            = model.Route
	Redirect         = model.Redirect
	Respond          = model.Respond

	Cache       = model.Cache
	Compression = model.Compression
	FastCGI     = model.FastCGI
	Param       = model.Param
	Files       = model.Files
	Programs    = model.Programs
	TryFile     = model.TryFile

	Severity    = model.Severity
	Diagnostic  = model.Diagnostic
	Diagnostics = model.Diagnostics

	File = model.File

	SourceKind   = model.SourceKind
	Source       = model.Source
	SourceAccess = model.SourceAccess

	Forwarding = model.Forwarding
	PortRange  = model.PortRange

	HAProxy        = model.HAProxy
	HAProxySocket  = model.HAProxySocket
	HAProxyFile    = model.HAProxyFile
	HAProxyService = model.HAProxyService

	HookEvent = model.HookEvent
	Program   = model.Program
	Hook      = model.Hook
	HostCheck = model.HostCheck

	Drop = model.Drop

	GeoIP     = model.GeoIP
	List      = model.List
	ListEntry = model.ListEntry

	Log          = model.Log
	SyslogHeader = model.SyslogHeader
	LogField     = model.LogField
	LogFormat    = model.LogFormat
	Recording    = model.Recording
	Traces       = model.Traces

	ForwardAuth = model.ForwardAuth
	JWT         = model.JWT
	Userlist    = model.Userlist
	User        = model.User

	Map      = model.Map
	MapEntry = model.MapEntry

	Resolver = model.Resolver

	Repetition = model.Repetition
	Named      = model.Named

	Role              = model.Role
	Node              = model.Node
	CertificateSource = model.CertificateSource
	SecretSource      = model.SecretSource

	NotifyBody = model.NotifyBody
	Notify     = model.Notify

	Page = model.Page

	Passage = model.Passage

	PathStep = model.PathStep

	Rule            = model.Rule
	RuleMatch       = model.RuleMatch
	RequestSettings = model.RequestSettings

	SecretUse = model.SecretUse

	Site      = model.Site
	SiteIndex = model.SiteIndex

	SiteSummary = model.SiteSummary

	Test        = model.Test
	Expectation = model.Expectation

	Text       = model.Text
	TextPart   = model.TextPart
	HeaderText = model.HeaderText
	Rewrite    = model.Rewrite
	Replace    = model.Replace

	TextMap      = model.TextMap
	TextMapEntry = model.TextMapEntry

	ClientCertificates = model.ClientCertificates
	FrontendTLS        = model.FrontendTLS
	TLSVersion         = model.TLSVersion
	CertificateUse     = model.CertificateUse

	Field = model.Field

	Provider = model.Provider
	IPRoute  = model.IPRoute
	VRRPHMAC = model.VRRPHMAC
	VRRPKey  = model.VRRPKey
)
