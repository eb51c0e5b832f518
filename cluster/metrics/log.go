package metrics

import "github.com/prometheus/client_golang/prometheus"

// InstallLog exports the number of log lines that the process has dropped. The log belongs to the program around a
// node, so a node in another program may lack this metric.
func InstallLog(registry prometheus.Registerer, dropped func() uint64) error {
	return registry.Register(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "tallyvault_log_lines_dropped_total",
		Help: "Log lines that this node dropped, because the reader of its standard error was stalled or gone.",
	}, func() float64 { return float64(dropped()) }))
}
