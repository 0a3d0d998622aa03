package document

import "time"

// Session is who has logged in at the admin port, and until when.
type Session struct {
	User string    `json:"user"`
	Role string    `json:"role"` // viewer, operator or admin
	Ends time.Time `json:"ends"`

	Pending bool `json:"pending,omitempty"` // after a logout: the other nodes end the session when there is a quorum again
}

// Login asks for a session.
type Login struct {
	User     string `json:"user"`     // the name of the user
	Password string `json:"password"` // the password of the user

	Link string `json:"link,omitempty"` // instead of both: the code of a link to log in
}

// OwnPassword asks for another password of who is logged in.
type OwnPassword struct {
	Password string `json:"password"` // the present one
	New      string `json:"new"`      // 8 to 72 bytes
}

// LoginLink logs a user in once, at the dashboard of the node that has made it.
type LoginLink struct {
	User string    `json:"user"`
	URL  string    `json:"url"`
	Ends time.Time `json:"ends"`
}
