"""Griffe extension: shows signatures as callers see them."""

from typing import Any

import griffe


class CallerSignatures(griffe.Extension):
    def on_function_instance(self, *, func: griffe.Function, **_: Any) -> None:
        """These decorators change a method's return type."""
        decorators = {decorator.callable_path.rpartition(".")[2] for decorator in func.decorators}
        if "writes" in decorators:
            func.returns = griffe.ExprName("Receipt", parent=func.module)
        elif decorators & {"calls", "takes"} and isinstance(func.returns, griffe.ExprSubscript):
            func.returns = func.returns.slice  # Steps[T] becomes T

    def on_attribute_instance(self, *, attr: griffe.Attribute, **_: Any) -> None:
        """Hides the expressions that constructors assign to attributes."""
        if attr.labels == {"instance-attribute"}:
            attr.value = None

    def on_class_members(self, *, cls: griffe.Class, **_: Any) -> None:
        """Hides the constructors of handles, which only the package creates."""
        init = cls.members.get("__init__")
        if isinstance(init, griffe.Function) and any(
            name in init.parameters for name in ("mode", "pool", "fields")
        ):
            cls.del_member("__init__")
