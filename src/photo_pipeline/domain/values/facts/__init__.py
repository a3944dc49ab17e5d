"""Typed readers for the stored facts of the built-in stages.

A reader owns the keys and the defaults, so a misspelt name is a type error, not "nothing found".
Readers neither copy nor validate, because they are used for every picture that is served.
"""
