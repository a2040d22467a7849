package main

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"image/png"
	"maps"
	"os"
	"slices"
	"time"
)

const maxGIFBytes = 1_000_000

type frame struct {
	png   []byte
	shown time.Duration
}

// writeGIF makes unchanged pixels transparent, which compresses well.
func writeGIF(path string, frames []frame) error {
	var pictures []image.Image
	for _, f := range frames {
		picture, err := png.Decode(bytes.NewReader(f.png))
		if err != nil {
			return err
		}
		pictures = append(pictures, picture)
	}
	colors, bounds := paletteOf(pictures[0], pictures[len(pictures)-1]), pictures[0].Bounds()
	nearest, screen := make(map[color.Color]uint8), image.NewPaletted(bounds, colors)
	var animation gif.GIF
	for n, picture := range pictures {
		changes := image.NewPaletted(bounds, colors)
		for i := range changes.Pix {
			c := picture.At(i%bounds.Dx(), i/bounds.Dx())
			index, ok := nearest[c]
			if !ok {
				index = uint8(colors.Index(c)) //nolint:gosec // a palette has up to 256 colours
				nearest[c] = index
			}
			if screen.Pix[i] != index {
				screen.Pix[i], changes.Pix[i] = index, index
			}
		}
		animation.Image = append(animation.Image, changes)
		animation.Delay = append(animation.Delay, int(frames[n].shown.Milliseconds()/10))
		animation.Disposal = append(animation.Disposal, gif.DisposalNone)
	}
	var file bytes.Buffer
	if err := gif.EncodeAll(&file, &animation); err != nil {
		return err
	}
	if file.Len() >= maxGIFBytes {
		return fmt.Errorf("%s would have %d bytes: record fewer frames", path, file.Len())
	}
	return os.WriteFile(path, file.Bytes(), 0o644) //nolint:gosec // packages install it for all users
}

// paletteOf returns transparency, followed by the most frequent colours.
func paletteOf(first, last image.Image) color.Palette {
	counts, size := make(map[color.Color]int), first.Bounds().Size()
	for i := range size.X * size.Y {
		counts[first.At(i%size.X, i/size.X)]++
		counts[last.At(i%size.X, i/size.X)]++
	}
	colors := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return counts[b] - counts[a] })
	return append(color.Palette{color.Transparent}, colors[:min(len(colors), 255)]...)
}
