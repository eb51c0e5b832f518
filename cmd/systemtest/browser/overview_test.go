//go:build system

package browser

import (
	"bytes"
	"context"
	"flag"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

var overview = flag.String("overview", "", "PNG file for the top of the first page")

// The size of a picture in the manual.
const (
	overviewWidth, overviewHeight = 1200, 836
	overviewBytes                 = 150_000
)

// TestOverviewPicture writes the picture of "make picture": the first page as an admin sees it.
func TestOverviewPicture(t *testing.T) {
	if *overview == "" {
		t.Skip("make picture runs this")
	}
	ctx := shared.tab(t)
	do(t, ctx, chromedp.Navigate(shared.pagesOf(t, admin)))
	if text := value[string](t, ctx, `document.body.innerText`); strings.Contains(text, shared.dir) {
		t.Fatalf("the page shows the directory of the demo:\n%s", text)
	}
	writePicture(t, ctx, *overview)
}

// writePicture writes the top of a tab's page as a picture for the manual.
func writePicture(t *testing.T, ctx context.Context, path string) {
	t.Helper()
	do(t, ctx, chromedp.EmulateViewport(overviewWidth, overviewHeight))
	light := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "light"}}}
	if _, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, light); err != nil {
		t.Fatal(err)
	}
	picture, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err != nil {
		t.Fatal(err)
	}
	picture = withPalette(t, picture)
	if len(picture) > overviewBytes {
		t.Fatalf("the picture has %d bytes, more than %d", len(picture), overviewBytes)
	}
	if err := os.WriteFile(path, picture, 0o644); err != nil {
		t.Fatal(err)
	}
}

// withPalette reduces a PNG file to its 256 most frequent colours, which makes it much smaller.
func withPalette(t *testing.T, file []byte) []byte {
	t.Helper()
	full, err := png.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	area, counts := full.Bounds(), map[color.Color]int{}
	for y := range area.Dy() {
		for x := range area.Dx() {
			counts[full.At(x, y)]++
		}
	}
	colours := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return counts[b] - counts[a] })
	reduced := image.NewPaletted(area, colours[:min(len(colours), 256)])
	draw.Draw(reduced, area, full, image.Point{}, draw.Src)
	var out bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, reduced); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
