package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/skeinlb/skein/api"
)

func userPath(name string) string { return "/v1/users/" + url.PathEscape(name) }

// Users lists who may use the admin port.
func (c *Client) Users(ctx context.Context) (*api.UserList, error) {
	return get[api.UserList](ctx, c, "/v1/users")
}

// AddUser adds a user, who needs a role and a password.
func (c *Client) AddUser(ctx context.Context, name string, req api.UserRequest) (*api.User, error) {
	return send[api.User](ctx, c, http.MethodPut, userPath(name), req)
}

// ChangeUser gives a user another role, another password or both. Who is logged in as that user is out.
func (c *Client) ChangeUser(ctx context.Context, name string, req api.UserRequest) (*api.User, error) {
	return send[api.User](ctx, c, http.MethodPost, userPath(name), req)
}

// RemoveUser removes a user, whose sessions end.
func (c *Client) RemoveUser(ctx context.Context, name string) (*api.User, error) {
	return send[api.User](ctx, c, http.MethodDelete, userPath(name), nil)
}

// NewUserToken makes a token with which a program may do what the user may. The answer alone has it.
func (c *Client) NewUserToken(ctx context.Context, name string, lasts time.Duration) (*api.NewUserToken, error) {
	return send[api.NewUserToken](ctx, c, http.MethodPost, userPath(name)+"/tokens", api.UserTokenRequest{Seconds: int64(lasts / time.Second)})
}

// RevokeUserToken ends a token before its time.
func (c *Client) RevokeUserToken(ctx context.Context, name, id string) (*api.UserToken, error) {
	return send[api.UserToken](ctx, c, http.MethodDelete, userPath(name)+"/tokens/"+url.PathEscape(id), nil)
}

// NewUserCertificate creates a client certificate with the rights of the user. RevokeUserToken ends it.
func (c *Client) NewUserCertificate(ctx context.Context, name string, req api.UserCertificateRequest) (*api.UserCertificate, error) {
	return send[api.UserCertificate](ctx, c, http.MethodPost, userPath(name)+"/certificates", req)
}
