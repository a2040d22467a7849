//go:build long

package redisserver_test

func init() { allWithTLS = true }
