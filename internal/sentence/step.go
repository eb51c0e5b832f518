package sentence

// Steps say what happened in each step of a disbursement or withdrawal, by the action in its receipt. A text can
// follow the name of the payment and a colon. All programs that describe receipts use them.
var Steps = map[string]Clauses{
	"propose": {First: "proposed as a draft"}, "amend": {First: "draft changed"}, "open": {"vote opened", "; ", "voters and terms are now fixed"},
	"vote": {First: "vote cast"}, "count": {First: "votes counted"}, "reserve": {First: "approved, with its money reserved"},
	"timelock": {First: "waiting period begun"}, "confirm": {First: "payment confirmed"},
	"execute": {"booked", ": ", "the money is held for the recipient"}, "finalize": {"final", ": ", "nobody can take it back"},
	"rollback": {First: "taken back"}, "cancel": {First: "cancelled"}, "veto": {First: "stopped by an admin"}, "expire": {First: "expired"},
	"extend": {First: "extended, to wait for other payments"}, "fail": {First: "attempted, but not possible yet"},

	"withdraw": {First: "payout requested"}, "recall": {First: "payout recalled"}, "payout": {First: "bank transfer ordered"},
	"paid": {First: "bank transfer arrived"}, "failed": {First: "bank transfer failed"}, "unknown": {First: "result of the bank transfer unknown"},
}
