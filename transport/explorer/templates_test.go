package explorer

import (
	"html/template"
	"maps"
	"reflect"
	"testing"
	"text/template/parse"
)

// views has the input of each page's template.
var views = map[string]any{
	"act":        actionView{},
	"agreement":  agreementView{},
	"agreements": agreementsView{},
	"check":      checkView{},
	"claim":      claimView{},
	"claims":     claimsView{},
	"content":    contentView{},
	"dispute":    disputeView{},
	"find":       findView{},
	"journal":    journalView{},
	"market":     marketView{},
	"markets":    marketsView{},
	"meter":      meterView{},
	"meters":     metersView{},
	"nodes":      nodesView{},
	"now":        nowView{},
	"payer":      payerView{},
	"members":    membersView{},
	"payment":    paymentView{},
	"payments":   paymentsView{},
	"provider":   providerView{},
	"settlement": settlementView{},
	"receipt":    receiptView{},
	"refused":    refusedView{},
	"signin":     signInView{},
	"transfer":   transferView{},
	"transfers":  transfersView{},
	"treasury":   treasuryView{},
}

// A wrong name in a template fails only when its branch runs, so this test follows the types through all branches.
func TestTemplatesNameOnlyWhatTheirViewsHave(t *testing.T) {
	for name := range parsedTemplates() {
		view, ok := views[name]
		if !ok {
			t.Errorf("add the view of the page %q to views", name)
			continue
		}
		// The shared templates change when they first run, so the test parses its own.
		set := template.Must(template.ParseFS(files, "pages/frame.html", "pages/parts/*.html", "pages/"+name+".html"))
		typeWalk{t: t, set: set}.enter("frame", reflect.TypeOf(view))
	}
}

// typeWalk is a place in a template, with the types that hold there. A nil type is unknown.
type typeWalk struct {
	t    *testing.T
	set  *template.Template
	tree *parse.Tree
	dot  reflect.Type
	vars map[string]reflect.Type
}

func (w typeWalk) enter(name string, input reflect.Type) {
	called := w.set.Lookup(name)
	if called == nil {
		w.t.Errorf("there is no template %q", name)
		return
	}
	w.tree, w.dot, w.vars = called.Tree, input, map[string]reflect.Type{"$": input}
	w.list(w.tree.Root)
}

func (w typeWalk) list(list *parse.ListNode) {
	if list == nil {
		return
	}
	w.vars = maps.Clone(w.vars)
	for _, node := range list.Nodes {
		switch n := node.(type) {
		case *parse.ActionNode:
			w.pipe(n.Pipe)
		case *parse.TemplateNode:
			w.enter(n.Name, w.pipe(n.Pipe))
		case *parse.IfNode:
			w.branch(n.BranchNode)
		case *parse.WithNode:
			w.branch(n.BranchNode)
		case *parse.RangeNode:
			w.branch(n.BranchNode)
		}
	}
}

func (w typeWalk) branch(n parse.BranchNode) {
	w.vars = maps.Clone(w.vars)
	value := w.pipe(n.Pipe)
	w.list(n.ElseList)
	if n.NodeType == parse.NodeWith {
		w.dot = value
	}
	if n.NodeType == parse.NodeRange {
		w.dot = elementOf(value)
		if names := n.Pipe.Decl; len(names) > 0 {
			w.vars[names[len(names)-1].Ident[0]] = w.dot
		}
	}
	w.list(n.List)
}

func (w typeWalk) pipe(pipe *parse.PipeNode) (result reflect.Type) {
	if pipe == nil {
		return nil
	}
	for _, command := range pipe.Cmds {
		result = w.command(command)
	}
	for _, variable := range pipe.Decl {
		w.vars[variable.Ident[0]] = result
	}
	return result
}

func (w typeWalk) command(command *parse.CommandNode) reflect.Type {
	var types []reflect.Type
	for _, argument := range command.Args {
		types = append(types, w.operand(argument))
	}
	switch command.Args[0].String() {
	case "index":
		return elementOf(types[1])
	case "or", "slice":
		return types[1]
	case "and":
		return types[len(types)-1]
	}
	if types[0] == reflect.TypeFor[listOf]() && len(types) == 2 && types[1] != nil { // keep the type that frame.List hides
		return reflect.StructOf([]reflect.StructField{{Name: "Frame", Type: reflect.TypeFor[frame]()}, {Name: "List", Type: types[1]}})
	}
	return types[0]
}

func (w typeWalk) operand(node parse.Node) reflect.Type {
	switch n := node.(type) {
	case *parse.DotNode:
		return w.dot
	case *parse.PipeNode:
		return w.pipe(n)
	case *parse.FieldNode:
		return w.selected(n, w.dot, n.Ident)
	case *parse.VariableNode:
		return w.selected(n, w.vars[n.Ident[0]], n.Ident[1:])
	case *parse.ChainNode:
		return w.selected(n, w.operand(n.Node), n.Field)
	}
	return nil
}

func (w typeWalk) selected(node parse.Node, from reflect.Type, names []string) reflect.Type {
	for _, name := range names {
		next := memberOf(from, name)
		if next == nil {
			place, _ := w.tree.ErrorContext(node)
			w.t.Errorf("%s: %s: %v has no %s", place, node, from, name)
			return nil
		}
		from = next
	}
	return from
}

// memberOf returns the type of a method's result, a field or a map's entry, or nil.
func memberOf(of reflect.Type, name string) reflect.Type {
	if of == nil {
		return nil
	}
	if method, ok := of.MethodByName(name); ok {
		return method.Type.Out(0)
	}
	if of.Kind() == reflect.Pointer {
		return memberOf(of.Elem(), name)
	}
	if of.Kind() == reflect.Map {
		return of.Elem()
	}
	if of.Kind() == reflect.Struct {
		if field, ok := of.FieldByName(name); ok && field.IsExported() {
			return field.Type
		}
	}
	return nil
}

// elementOf returns the type of the elements of a slice or map, or nil. Those of a slice have an address.
func elementOf(list reflect.Type) reflect.Type {
	switch {
	case list == nil:
		return nil
	case list.Kind() == reflect.Slice:
		return reflect.PointerTo(list.Elem())
	case list.Kind() == reflect.Map:
		return list.Elem()
	}
	return nil
}
