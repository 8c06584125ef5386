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

// Picture writes the top of the page into a PNG file for the documents. It has only the page's most
// frequent colours, which keeps it small.
func (tab *Tab) Picture(path string, height int) {
	tab.t.Helper()
	const width = 1280
	do(tab, "resize the window", chromedp.EmulateViewport(width, int64(height)))
	light := []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "light"}}
	if _, err := chromedp.Call(tab.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: light}); err != nil {
		tab.t.Fatal(err)
	}
	whole, err := png.Decode(bytes.NewReader(do(tab, "take a picture", chromedp.FullScreenshot(100))))
	if err != nil {
		tab.t.Fatal(err)
	}
	pixels := map[color.Color]int{}
	for i := range width * height {
		pixels[whole.At(i%width, i/width)]++
	}
	colours := slices.SortedFunc(maps.Keys(pixels), func(a, b color.Color) int { return pixels[b] - pixels[a] })
	small := image.NewPaletted(image.Rect(0, 0, width, height), colours[:min(len(colours), 256)])
	draw.Draw(small, small.Rect, whole, image.Point{}, draw.Src)
	var file bytes.Buffer
	if err = (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&file, small); err == nil {
		err = os.WriteFile(path, file.Bytes(), 0o644)
	}
	if err != nil {
		tab.t.Fatal(err)
	}
}

// Front makes the tab the one that is seen.
func (tab *Tab) Front() {
	tab.t.Helper()
	call(tab, page.BringToFront, struct{}{})
}
