package quoted

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

var (
	// deceptive matches blank symbols, look-alikes of the double quote, and phonetic or boxed look-alikes of ASCII letters.
	deceptive = regexp.MustCompile(`[\x{2800}\x{FFFC}\x{16FE4}\x{1D159}` + `“”‟ʺˮ˵˶״〃〝〞❝❞᳓ᐦ🙶🙷` + `ǀɑɡɢɪɴʀʏʙʜʟꜱᴀ-ᴫ🅐-🆉]`)
	// everyday matches the compatibility characters of ordinary writing.
	everyday = regexp.MustCompile(`[ªºµ²³₂₃₄¼½¾№™℃…ևำຳໜໝ（），：；！？～･-ﾟ]`)
	// falseNumber matches a word that can pass for a number or an IBAN, but not the house number 12а.
	falseNumber = regexp.MustCompile(`^[0-9АВЕЗІЈКМНОРЅСТУХаезіјорѕсухбΑΒΕΖΗΙΚΜΝΟΡΤΥΧοՕօӀاهסוㅇ]*[0-9ЗзІОоΙΟοՕօӀㅇ]$`)
	// unspaced matches the scripts whose words touch Latin words and numbers.
	unspaced = regexp.MustCompile(`[\p{Han}\p{Hiragana}\p{Katakana}\p{Hangul}\p{Bopomofo}\p{Thai}\p{Lao}\p{Khmer}\p{Myanmar}]`)
	// disjoined matches a zero-width non-joiner that shows, as in Persian: the letters around it would join.
	disjoined = regexp.MustCompile(`^[ئبت-خس-غف-هيپچکگی]\x{200C}[آ-غف-يپچژکگی]`)
)

// apostrophes look like a double quote in pairs.
const apostrophes = "'`‘’‛′‵ʹʻʼʽˈ׳ꞌ"

// misleads reports whether a character is invisible or imitates another, wherever it stands.
func misleads(r rune) bool {
	if !unicode.IsPrint(r) || unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Variation_Selector, unicode.Me) {
		return true
	}
	s := string(r)
	usual := norm.NFKC.String(s)
	precomposed := usual == norm.NFD.String(s) && len([]rune(usual)) > 1 // such as Hindi letters with a nukta
	isVariant := usual != s && !precomposed && !everyday.MatchString(s)
	return isVariant || deceptive.MatchString(s)
}

// script returns the script of a character, or nil if several share it.
func script(r rune) *unicode.RangeTable {
	if unicode.In(r, unicode.Common, unicode.Inherited) {
		return nil
	}
	if unicode.Is(unicode.Latin, r) { // saves the search
		return unicode.Latin
	}
	for _, table := range unicode.Scripts {
		if unicode.Is(table, r) {
			return table
		}
	}
	return nil
}

// mixed reports whether a word combines scripts or systems of digits that can be confused.
func mixed(word string) bool {
	hasDigit := strings.ContainsAny(word, "0123456789")
	var first *unicode.RangeTable
	for _, r := range word {
		own := script(r)
		switch {
		case own == nil, !unicode.IsNumber(r) && unspaced.MatchString(string(r)):
		case hasDigit && unicode.IsNumber(r), first != nil && own != first:
			return true
		default:
			first = own
		}
	}
	return hasDigit && falseNumber.MatchString(word)
}

// fits reports whether a mark may follow a character and its earlier marks.
func fits(mark rune, cluster []rune) bool {
	if len(cluster) == 0 || !unicode.IsLetter(cluster[0]) || strings.ContainsRune(norm.NFD.String(string(cluster)), mark) {
		return false
	}
	if own := script(mark); own != nil {
		return own == script(cluster[0]) && len(cluster) <= 5 // Burmese needs five
	}
	strikesOut := norm.NFD.PropertiesString(string(mark)).CCC() == 1
	hiddenDot := mark == '\u0307' && strings.ContainsRune("ijıіј", cluster[0])
	return !strikesOut && !hiddenDot && len(cluster) <= 2 // Vietnamese needs two
}
