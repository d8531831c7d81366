package main

import (
	"fmt"
	"go/token"
	"go/types"
)

// cutter copies a package. In the copy a type of another package has a name and no members, and unexported fields
// have no types.
type cutter struct {
	full     *types.Package
	packages map[*types.Package]*types.Package
	named    map[*types.TypeName]*types.Named
	// sealing are the unexported methods of interfaces: which type implements such an interface is compared.
	sealing map[string]bool
}

func newCutter(full *types.Package) *cutter {
	c := &cutter{full: full, packages: map[*types.Package]*types.Package{}, named: map[*types.TypeName]*types.Named{}, sealing: map[string]bool{}}
	for _, name := range full.Scope().Names() {
		if i, ok := full.Scope().Lookup(name).Type().Underlying().(*types.Interface); ok {
			for m := range i.Methods() {
				c.sealing[m.Name()] = !m.Exported()
			}
		}
	}
	return c
}

func (c *cutter) cut() *types.Package {
	p := c.pkg(c.full)
	for _, name := range c.full.Scope().Names() {
		old := c.full.Scope().Lookup(name)
		if !old.Exported() {
			continue
		}
		switch old := old.(type) {
		case *types.Const:
			p.Scope().Insert(types.NewConst(token.NoPos, p, name, c.typ(old.Type()), old.Val()))
		case *types.Var:
			p.Scope().Insert(types.NewVar(token.NoPos, p, name, c.typ(old.Type())))
		case *types.Func:
			p.Scope().Insert(types.NewFunc(token.NoPos, p, name, c.signature(old.Signature(), nil)))
		case *types.TypeName:
			if old.IsAlias() {
				p.Scope().Insert(types.NewTypeName(token.NoPos, p, name, c.typ(old.Type())))
			} else {
				c.typ(old.Type()) // inserts itself
			}
		}
	}
	p.MarkComplete()
	return p
}

func (c *cutter) pkg(p *types.Package) *types.Package {
	if p == nil {
		return nil
	}
	if c.packages[p] == nil {
		c.packages[p] = types.NewPackage(p.Path(), p.Name())
	}
	return c.packages[p]
}

func (c *cutter) typ(t types.Type) types.Type {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return t
	case *types.Array:
		return types.NewArray(c.typ(t.Elem()), t.Len())
	case *types.Slice:
		return types.NewSlice(c.typ(t.Elem()))
	case *types.Map:
		return types.NewMap(c.typ(t.Key()), c.typ(t.Elem()))
	case *types.Chan:
		return types.NewChan(t.Dir(), c.typ(t.Elem()))
	case *types.Pointer:
		return types.NewPointer(c.typ(t.Elem()))
	case *types.Signature:
		return c.signature(t, nil)
	case *types.Struct:
		return c.structure(t)
	case *types.Interface:
		return c.iface(t)
	case *types.Named:
		return c.defined(t)
	default:
		panic(fmt.Sprintf("%s: this command doesn't know type parameters of exported names yet: %v", c.full.Path(), t))
	}
}

func (c *cutter) signature(s *types.Signature, receiver *types.Var) *types.Signature {
	if s.TypeParams().Len() > 0 {
		panic(fmt.Sprintf("%s: this command doesn't know type parameters of exported names yet: %v", c.full.Path(), s))
	}
	return types.NewSignatureType(receiver, nil, nil, c.tuple(s.Params()), c.tuple(s.Results()), s.Variadic())
}

func (c *cutter) tuple(t *types.Tuple) *types.Tuple {
	var vars []*types.Var
	for v := range t.Variables() {
		vars = append(vars, types.NewParam(token.NoPos, nil, "", c.typ(v.Type())))
	}
	return types.NewTuple(vars...)
}

// structure keeps exported and embedded fields. Of the others remains whether they can be compared.
func (c *cutter) structure(s *types.Struct) *types.Struct {
	var fields []*types.Var
	some, comparable := false, true
	for f := range s.Fields() {
		if f.Exported() || f.Embedded() {
			fields = append(fields, types.NewField(token.NoPos, c.pkg(f.Pkg()), f.Name(), c.typ(f.Type()), f.Embedded()))
			continue
		}
		some, comparable = true, comparable && types.Comparable(f.Type())
	}
	if some {
		rest := types.Type(types.Typ[types.Bool])
		if !comparable {
			rest = types.NewSlice(rest)
		}
		fields = append(fields, types.NewField(token.NoPos, c.pkg(c.full), "hidden", rest, false))
	}
	return types.NewStruct(fields, nil)
}

// hidden returns a stand-in for another package's type, which keeps only the type's comparability or its basic type.
func hidden(t *types.Named) types.Type {
	switch basic, ok := t.Underlying().(*types.Basic); {
	case ok:
		return basic
	case types.Comparable(t):
		return types.NewStruct(nil, nil)
	default:
		return types.NewSlice(types.Typ[types.Bool])
	}
}

// iface writes down all methods, those of embedded interfaces too.
func (c *cutter) iface(i *types.Interface) *types.Interface {
	var methods []*types.Func
	for m := range i.Methods() {
		methods = append(methods, types.NewFunc(token.NoPos, c.pkg(m.Pkg()), m.Name(), c.signature(m.Signature(), nil)))
	}
	return types.NewInterfaceType(methods, nil).Complete()
}

func (c *cutter) defined(t *types.Named) types.Type {
	old := t.Obj()
	if old.Pkg() == nil { // error, comparable
		return t
	}
	if c.named[old] != nil {
		return c.named[old]
	}
	p := c.pkg(old.Pkg())
	obj := types.NewTypeName(token.NoPos, p, old.Name(), nil)
	n := types.NewNamed(obj, nil, nil)
	c.named[old] = n
	p.Scope().Insert(obj)
	if old.Pkg() != c.full {
		n.SetUnderlying(hidden(t))
		return n
	}
	n.SetUnderlying(c.typ(t.Underlying()))
	for m := range t.Methods() {
		if !m.Exported() && !c.sealing[m.Name()] {
			continue
		}
		var receiver types.Type = n
		if _, pointer := m.Signature().Recv().Type().(*types.Pointer); pointer {
			receiver = types.NewPointer(n)
		}
		n.AddMethod(types.NewFunc(token.NoPos, p, m.Name(), c.signature(m.Signature(), types.NewParam(token.NoPos, p, "", receiver))))
	}
	return n
}
