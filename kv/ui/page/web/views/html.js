// Markup in scripts. What stands in ${} is text or an attribute's value, never markup.
import { h, render, Component } from '../vendor/preact.js';
import htm from '../vendor/htm.js';

export const html = htm.bind(h);
export { render, Component };
