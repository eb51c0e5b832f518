// Package gateway has the subcommand gateway of each market, which sends the values of devices as readings.
package gateway

import (
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tallyvault/tallyvault/cmd/internal/base/files/settings"
	"github.com/tallyvault/tallyvault/cmd/internal/cli/shell"
	"github.com/tallyvault/tallyvault/cmd/internal/office/meterdata/gateway"
	"github.com/tallyvault/tallyvault/fsm/genesis"
	"github.com/tallyvault/tallyvault/fsm/phrase"
	"github.com/tallyvault/tallyvault/internal/filename"
	"github.com/tallyvault/tallyvault/internal/private"
	"github.com/tallyvault/tallyvault/transport/client/command"
)

// Command returns the subcommand for one market.
func Command(m genesis.Market) *cli.Command {
	return &cli.Command{
		Name:  "gateway",
		Usage: "stream readings from MQTT, a URL or standard input",
		Description: fmt.Sprintf(`Reads the total that a device has counted, and sends one reading for each interval of the
registered meter. A message is a plain number, or JSON with the number in --field. Readings
wait in an outbox on disk while the cluster is unreachable. Try a new device with --dry-run.

   tallyvault %[1]s gateway --meter m-1 --source mqtt://localhost \
      --topic tele/roof/SENSOR --field ENERGY.Total --unit UNIT \
      --key sunny.key
   tallyvault %[1]s gateway --meter m-1 --source http://192.0.2.7/status \
      --field total --unit UNIT --dry-run
   tallyvault %[1]s gateway --file meters.csv --key sunny.key

--file has a row for each meter, with the columns meter, source, topic, field, unit,
restarts (yes or no), credentials and ca-file, and field-2 to field-4 for a sum. A flag
supplies the value for an empty cell or a missing column.

If a counter falls, the gateway holds its values. Once it counts again, the gateway prints
the command for an exchange, or with --restarts continues by itself.
When standard input ends, the exit status is 1 if there was no value, or if one was skipped,
held, refused or may not count. Otherwise it is 3 if readings stay in the outbox, and 0 if
the cluster has accepted all. The gateway does not wait for the oracles, so they can still
reject a reading after status 0.
runbooks/gateway.md has recipes for Tasmota, Shelly, Home Assistant, P1 and Modbus.`, m.Market),
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "market", Value: m.Market, Hidden: true, Usage: "`ID` of the market", EnvVars: shell.Env("READING_MARKET")},
			&cli.StringFlag{Name: "meter", Usage: "`ID` of the registered " + m.Noun},
			&cli.StringFlag{Name: "file", Usage: "CSV or xlsx `FILE` with many meters, instead of --meter"},
			&cli.StringFlag{Name: "source", Usage: "`ADDRESS` of the values: mqtt://HOST[:PORT], mqtts://HOST[:PORT], an http(s) URL, or stdin"},
			&cli.StringFlag{Name: "topic", Usage: "MQTT `TOPIC`; with stdin, the first word of this meter's lines"},
			&fieldFlag{cli.StringFlag{Name: "field", Usage: "`PATH` of the number in a JSON message, such as ENERGY.Total, meters.0.total or /SML/1.8.0; repeat it for a sum"}},
			&cli.StringFlag{Name: "unit", Usage: "`UNIT` of the device's number: that of the market, or another size of it, such as Wh or Wmin for kWh"},
			&cli.BoolFlag{Name: "restarts", Usage: "the device loses its total, or counts each day anew: continue the register without an exchange"},
			&cli.StringFlag{Name: "credentials", Usage: "`FILE` with one line: USER:PASSWORD, or a bearer token for a URL"},
			&cli.StringFlag{Name: "ca-file", Usage: "PEM `FILE` with the CA of the source's certificate (default: the system's CAs)"},
			&cli.DurationFlag{Name: "poll", Value: 10 * time.Second, Usage: "polling interval for a URL"},
			&cli.StringFlag{Name: "outbox", Usage: "`FILE` that keeps the readings (default: one for this meter or --file, beside your saved settings)"},
			&cli.BoolFlag{Name: "dry-run", Usage: "print the value of each message, and store and send nothing"},
			shell.KeyFlag("the provider"),
			&cli.StringFlag{Name: "ops-addr", Usage: "`ADDRESS` for health checks and metrics, such as 127.0.0.1:9601 (default: none)"},
			shell.OpsHostFlag(),
		}, shell.LogFlags(), shell.ClusterFlags()),
		Before: shell.NeedsAnd(checkFlags),
		Action: run,
	}
}

// shortestPoll protects devices from a mistyped unit of time.
const shortestPoll = 100 * time.Millisecond

func checkFlags(c *cli.Context) error {
	if c.IsSet("meter") == c.IsSet("file") {
		return shell.Usage("pass either --meter for one meter, or --file for many")
	}
	if c.IsSet("meter") {
		if err := shell.RequireFlags(c, "source", "unit"); err != nil {
			return err
		}
	}
	if c.Duration("poll") < shortestPoll {
		return shell.Usage("--poll must be at least %s", shortestPoll)
	}
	if c.Bool("dry-run") {
		return nil
	}
	return shell.RequireFlags(c, "key", "genesis")
}

func run(c *cli.Context) error {
	meters, err := readMeters(c)
	if err != nil {
		return err
	}
	var logins []string
	for _, m := range meters {
		logins = append(logins, m.Endpoint.Credentials)
	}
	shell.WarnOfExposedSecrets(c, logins...)
	config := gateway.Config{
		Market: c.String("market"), Meters: meters, Stdin: c.App.Reader, Timeout: c.Duration("timeout"),
		// An admin runs the advised exchange, so it must not get the key of this gateway.
		Advise: func(text string) { shell.PrintVerbatim(c, text) },
	}
	if c.Bool("dry-run") {
		err = dryRun(c, config)
	} else {
		err = serve(c, config)
	}
	if _, is := errors.AsType[gateway.SettingsError](err); is {
		return shell.Usage("%v", err)
	}
	if unfinished, is := errors.AsType[*gateway.UnfinishedError](err); is && unfinished.OnlyUnsent {
		shell.PrintMessage(c, "error: %v\n", err)
		return shell.ExitStatus(shell.ExitUnknown)
	}
	return err
}

func dryRun(c *cli.Context, config gateway.Config) error {
	if c.IsSet("genesis") && c.IsSet("key") {
		key, err := shell.OptionalKey(c)
		if err != nil {
			return err
		}
		if config.Client, err = shell.Dial(c, key); err != nil {
			return err
		}
		defer config.Client.Close()
	}
	return gateway.DryRun(c.Context, config, func(line string) error { return shell.WriteResult(c, phrase.Escape(line)+"\n") })
}

func serve(c *cli.Context, config gateway.Config) error {
	key, err := shell.SigningKey(c)
	if err != nil {
		return err
	}
	g, err := shell.ReadGenesis(c)
	if err != nil {
		return err
	}
	if config.Outbox, err = outboxPath(c, g); err != nil {
		return err
	}
	service, err := shell.NewService(c)
	if err != nil {
		return err
	}
	if config.Client, err = service.Dial(c, &key); err != nil {
		return err
	}
	defer config.Client.Close()
	config.Signer = command.Signer{External: key.Signer, Cluster: g.Cluster, Era: command.HeadersFor(g, time.Now()).Era}
	config.Logger, config.Registry = service.Log, service.Registry
	running, err := gateway.Open(c.Context, config)
	if err != nil {
		return err
	}
	defer func() { _ = running.Close() }() // each write was synced
	service.Log.Info("started", "market", config.Market, "meters", len(config.Meters), "file", config.Outbox)
	return service.Run(c, running.Run, running.Ready)
}

// outboxPath returns --outbox, or a path that is the same at each start with this cluster and these meters.
func outboxPath(c *cli.Context, g *genesis.Signed) (string, error) {
	if path := c.String("outbox"); path != "" {
		return path, nil
	}
	dir := settings.StatePath(filepath.Join("gateways", hex.EncodeToString(g.Cluster[:]), filename.OfID(c.String("market"))))
	if dir == "" {
		return "", shell.Usage("this user has no directory for the outbox: pass --outbox FILE")
	}
	if err := private.MkdirAll(dir); err != nil {
		return "", fmt.Errorf("creating the directory of the outbox: %w", err)
	}
	if c.IsSet("file") {
		return filepath.Join(dir, filepath.Base(c.String("file"))+".outbox"), nil
	}
	return filepath.Join(dir, filename.OfID(c.String("meter"))+".outbox"), nil
}
