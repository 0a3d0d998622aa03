package config

var logSettings = settings[Log]{
	{word: "format", text: func(l *Log) string { return l.Format.String() }},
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
}

func describeLog(l *Log) object {
	return object{"log", l.Format.String() + " to " + l.To, logSettings.describe(l)}
}
