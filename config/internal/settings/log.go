package settings

import (
	"fmt"

	"github.com/skeinlb/skein/internal/config"
)

func describeLogFormat(l *config.Log) string {
	if l.Line == nil {
		return l.Format.String()
	}
	var whole config.Text
	for _, t := range l.Line {
		whole.Parts = append(whole.Parts, t.Parts...)
	}
	return whole.String()
}

var LogSettings = Table[config.Log]{
	{Word: "format", text: describeLogFormat},
	{Word: "to", text: func(l *config.Log) string { return l.To }},
	{Word: "headers", text: func(l *config.Log) string { return Join(l.Headers) }},
	{Word: "fields", text: func(l *config.Log) string { return Join(l.Fields) }},
	{
		Word: "response_headers",
		text: func(l *config.Log) string { return Join(l.ResponseHeaders) },
	},
	{
		Word:  "facility",
		Value: plainField(choices(config.Facilities, config.Facilities...), func(l *config.Log) *string { return &l.Facility }),
		Unset: "`\"local0\"`",
		Help:  "The syslog facility, such as `\"local2\"` or `\"daemon\"`.",
	},
	{Word: "tag", text: func(l *config.Log) string { return l.Tag }},
	{
		Word: "syslog_header",
		Value: plainField(choices([]string{"local", "rfc3164", "rfc5424"}, config.SyslogLocal, config.SyslogRFC3164, config.SyslogRFC5424),
			func(l *config.Log) *config.SyslogHeader { return &l.SyslogHeader }),
		Unset: "`\"local\"`, or `\"rfc5424\"` over UDP",
		Help: "`\"rfc5424\"` contains the time in UTC and the node's name. `\"rfc3164\"` " +
			"contains the local time and the name, and `\"local\"` only the local time.",
	},
	{
		Word:  "syslog_pid",
		Value: plainField(negated(), func(l *config.Log) *bool { return &l.NoSyslogPID }),
		Help:  "Includes the process ID in that header.",
	},
	{Word: "when", text: func(l *config.Log) string { return describeWhen(l.When) }},
	{
		Word: "sample",
		text: func(l *config.Log) string { return textIf(l.Sample > 0, fmt.Sprintf("%.6g%%", 100*l.Sample)) },
	},
}

func describeLog(l *config.Log) object {
	return object{LogTitle(l.Name), describeLogFormat(l) + " to " + l.To, LogSettings.describe(l)}
}

func LogTitle(name string) string { return "log" + textIf(name != "", " "+config.Quote(name)) }
