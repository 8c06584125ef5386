package browser

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"slices"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// Screenshot writes the top of the page to a PNG file for the documentation. It keeps only the
// most frequent colors, to keep the file small.
func (tab *Tab) Screenshot(path string, height int) {
	tab.t.Helper()
	const width = 1280
	runAction(tab, "resize the window", chromedp.EmulateViewport(width, int64(height)))
	light := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "light"}}
	if _, err := chromedp.Call(tab.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: light}); err != nil {
		tab.t.Fatal(err)
	}
	full, err := png.Decode(bytes.NewReader(runAction(tab, "take a picture", chromedp.FullScreenshot(100))))
	if err != nil {
		tab.t.Fatal(err)
	}
	pixels := map[color.Color]int{}
	for i := range width * height {
		pixels[full.At(i%width, i/width)]++
	}
	colors := slices.SortedFunc(maps.Keys(pixels), func(a, b color.Color) int { return pixels[b] - pixels[a] })
	small := image.NewPaletted(image.Rect(0, 0, width, height), colors[:min(len(colors), 256)])
	draw.Draw(small, small.Rect, full, image.Point{}, draw.Src)
	var file bytes.Buffer
	if err = (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&file, small); err == nil {
		err = os.WriteFile(path, file.Bytes(), 0o644)
	}
	if err != nil {
		tab.t.Fatal(err)
	}
}

// BringToFront makes the tab visible.
func (tab *Tab) BringToFront() {
	tab.t.Helper()
	call(tab, page.BringToFront, struct{}{})
}
