// The parts of Preact that the web UI uses.

/*! Includes Preact. Copyright (c) 2015-present Jason Miller. MIT License. */
export { createRef, h, render } from "preact";
export { useImperativeHandle, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
