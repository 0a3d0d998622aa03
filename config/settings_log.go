package config

import "fmt"

var logSettings = settings[Log]{
	{word: "format", text: describeLogFormat},
	{word: "to", text: func(l *Log) string { return l.To }},
	{word: "headers", text: func(l *Log) string { return join(l.Headers) }},
	{word: "fields", text: func(l *Log) string { return join(l.Fields) }},
	{
		word: "response_headers", level: 10, fullName: "response_headers in log",
		text: func(l *Log) string { return join(l.ResponseHeaders) },
	},
	{
		word: "facility", level: 10,
		value: plainField(choices(facilities, facilities...), func(l *Log) *string { return &l.Facility }),
		unset: "`\"local0\"`",
		help:  "the syslog facility, such as `\"local2\"` or `\"daemon\"`",
	},
	{word: "tag", level: 10, fullName: "tag in log", text: func(l *Log) string { return l.Tag }},
	{
		word: "syslog_header", level: variablesLevel,
		value: plainField(choices([]string{"local", "rfc3164", "rfc5424"}, SyslogLocal, SyslogRFC3164, SyslogRFC5424),
			func(l *Log) *SyslogHeader { return &l.SyslogHeader }),
		unset: "`\"local\"`, or `\"rfc5424\"` over UDP",
		help:  "`\"rfc5424\"` has UTC and the node's name, `\"rfc3164\"` local time and that name, and `\"local\"` only local time",
	},
	{
		word: "syslog_pid", level: variablesLevel,
		value: plainField(negated(), func(l *Log) *bool { return &l.NoSyslogPID }),
		help:  "whether that header has the process ID",
	},
	{word: "when", text: func(l *Log) string { return describeWhen(l.When) }},
	{
		word: "sample", level: variablesLevel, fullName: "sample in log",
		text: func(l *Log) string { return textIf(l.Sample > 0, fmt.Sprintf("%.6g%%", 100*l.Sample)) },
	},
}

func describeLog(l *Log) object {
	return object{logTitle(l.Name), describeLogFormat(l) + " to " + l.To, logSettings.describe(l)}
}

func logTitle(name string) string { return "log" + textIf(name != "", " "+quote(name)) }
