package device

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"net"
	"slices"
)

var oidSubjectAltName = asn1.ObjectIdentifier{2, 5, 29, 17}

// verifyPrivate checks a server's certificates against those of a CA file, which may hold the server's own.
// It differs from the check of package tls in [withCommonName], and in that a certificate in the file may have any name:
// a device's own certificate rarely names its address.
func verifyPrivate(presented []*x509.Certificate, host string, authorities *x509.CertPool) error {
	options := x509.VerifyOptions{DNSName: host, Roots: authorities, Intermediates: x509.NewCertPool()}
	for _, certificate := range presented[1:] { // package tls refuses a server that presents none
		options.Intermediates.AddCert(certificate)
	}
	if chains, err := presented[0].Verify(x509.VerifyOptions{Roots: authorities}); err == nil && len(chains[0]) == 1 {
		return nil
	}
	if _, err := withCommonName(presented[0]).Verify(options); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: presented, Err: err}
	}
	return nil
}

// withCommonName makes the Common Name the host of a certificate that names no other, as mosquitto's clients and curl do.
// The commands of mosquitto-tls(7) make such certificates.
func withCommonName(certificate *x509.Certificate) *x509.Certificate {
	name := certificate.Subject.CommonName
	if name == "" || len(certificate.DNSNames) > 0 || len(certificate.IPAddresses) > 0 {
		return certificate
	}
	named := *certificate
	if ip := net.ParseIP(name); ip == nil {
		named.DNSNames = []string{name}
	} else if short := ip.To4(); short != nil { // name constraints tell the families apart by length
		named.IPAddresses = []net.IP{short}
	} else {
		named.IPAddresses = []net.IP{ip}
	}
	// Package x509 applies an authority's name constraints only to a certificate with this extension.
	named.Extensions = append(slices.Clip(named.Extensions), pkix.Extension{Id: oidSubjectAltName})
	return &named
}

// certificateAdvice returns the next step for a certificate that was refused.
func certificateAdvice(failure *tls.CertificateVerificationError, hasCAFile bool) string {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](failure)
	_, isOtherHost := errors.AsType[x509.HostnameError](failure)
	switch {
	case isInvalid && invalid.Reason == x509.Expired:
		return "check this machine's clock, or renew the certificate"
	case !hasCAFile:
		return "check the host name, and pass a private authority as --ca-file"
	case isOtherHost:
		return "use the certificate's name in --source, or pass the server's own certificate as --ca-file"
	}
	return "--ca-file must hold the server's certificate, or that of its authority"
}
