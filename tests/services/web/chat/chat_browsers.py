# SPDX-License-Identifier: Apache-2.0
"""Two browsers chat. usage: chat_browsers.py SDB NAME [SCREENSHOT_FOLDER], in an empty folder."""
import os
import shutil
import sys

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.support.ui import WebDriverWait

from chat_user import CHAT, PASSWORD, png, register
from sdb_server import serve

MARKUP = "<img src=x onerror=alert(1)>"
# The server commits the next message, but the page gets neither the reply nor the event.
LOSE_REPLY = """
const original = window.fetch, parse = JSON.parse;
JSON.parse = (text) => parse(text.startsWith('{"type":"message"') ? "{}" : text);
window.fetch = (url, options) => original(url, options).then((response) => {
  if (url.endsWith("/messages")) throw new Error("lost");
  return response;
});
window.repair = () => { window.fetch = original; JSON.parse = parse; };"""


class Browser(webdriver.Chrome):
    def __init__(self, user):
        options = webdriver.ChromeOptions()
        for flag in ["headless", "disable-gpu", "disable-quic", "no-first-run", "disable-sync",
                     "disable-background-networking", "disable-component-update", "no-proxy-server",
                     "host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                     "window-size=1100,860", f"user-data-dir={os.getcwd()}/{user}"]:
            options.add_argument(f"--{flag}")
        if os.geteuid() == 0:
            options.add_argument("--no-sandbox")
        super().__init__(service=Service(shutil.which("chromedriver")), options=options)
        self.user = user

    def until(self, condition, describe):
        try:
            WebDriverWait(self, 60, 0.2, [WebDriverException]).until(lambda _: condition())
        except WebDriverException:
            sys.exit(f"{self.user}: {describe()}\n{self.texts('body')}\n{self.get_log('browser')}")

    def texts(self, selector):
        return self.execute_script("return [...document.querySelectorAll(arguments[0])]"
                                   ".map((node) => node.innerText)", selector)

    def expect(self, selector, *texts):
        self.until(lambda: self.texts(selector) == list(texts),
                   lambda: f"{selector} is {self.texts(selector)}, not {texts}")

    def click(self, label):
        path = f"(//button | //a)[contains(., '{label}')]"
        self.until(lambda: not self.find_element("xpath", path).click(), lambda: label)

    def type(self, selector, text):
        self.until(lambda: not self.find_element("css selector", selector).send_keys(text),
                   lambda: selector)

    def say(self, text):
        self.type("#text", text + "\n")

    def capture(self, name):
        for folder in sys.argv[3:]:
            self.save_screenshot(f"{folder}/{name}.png")


def expect_log(browsers, log):
    for browser in browsers:
        browser.expect(".pending")
        browser.expect(".message .text", *log)


def meet(one, two, server):
    for browser in (one, two):
        browser.get(f"http://{server.address}/chat/")
        browser.type("[name=user]", browser.user)
        browser.type("[name=password]", PASSWORD + "\n")
        browser.expect("#welcome-error", "wrong user name or password")
        browser.click("Create an account")
        browser.expect("#welcome-error", "")
        browser.click("Create account")
        browser.expect("#account small", f"@{browser.user}")
    one.click("New chat")
    one.type("[name=contact]", "user2\n")
    one.expect("#heading small", "@user2 · online")
    one.say("Hello")
    one.expect(".status", "Delivered")
    two.expect(".badge", "1")
    two.click("Hello")
    one.expect(".status", "Read")
    two.say(MARKUP)


def share_and_search(one, two):
    with open("sky.png", "wb") as file:
        file.write(png(800, 300))
    one.type("#file", os.path.abspath("sky.png"))
    two.until(lambda: two.execute_script(
        "return document.querySelector('.message img').naturalWidth") == 400, lambda: "thumbnail")
    two.capture("direct")
    two.type("#search", "hell")
    two.click("Hello")
    two.expect(".found .text", "Hello")
    two.refresh()
    two.expect("[aria-current=true] strong", "user1")


def use_group(one, two):
    one.click("New chat")
    one.click("New group")
    one.type("[name=member]", " ")
    one.type("[name=title]", MARKUP + "\n")
    two.click("created the group")
    two.expect("#heading strong", MARKUP)
    two.say("In the group")
    expect_log((one, two), ["In the group"])
    two.say("http://site.test/a_(b), (or http://site.test/c).")
    one.expect(".message a", "http://site.test/a_(b)", "http://site.test/c")
    two.set_window_size(420, 760)
    two.capture("narrow")
    one.click("Details")
    one.expect("dialog strong", "user1", "user2")
    one.capture("group")
    one.click("Block")
    one.expect("dialog .row button", "Make admin", "Remove", "Unblock")
    one.click("Remove")
    one.switch_to.alert.accept()
    two.expect("#conversations strong", "user1")
    two.expect(".message")


def catch_up_after_logout(browser, server):
    browser.click("Close")
    browser.click("@user1")
    browser.click("Log out")
    browser.type("[name=user]", "user1")
    sender, = register(server.address, "user3")
    path = f"conversations/{sender.call('POST', 'conversations', {'with': 'user1'})['id']}"
    log = [sender.send(path, f"Line {i}")["text"] for i in range(50)]
    browser.type("[name=password]", PASSWORD + "\n")
    browser.click("user3")
    browser.click("Show earlier")
    expect_log([browser], log)
    sender.call("DELETE", f"{path}/messages/2")
    browser.say("Seen")
    expect_log([browser], log[1:] + ["Seen"])
    browser.set_window_size(1100, 600)
    browser.until(lambda: browser.execute_script(
        "return innerHeight <= 600 && "
        "messages.scrollHeight - messages.scrollTop - messages.clientHeight < 2"),
        lambda: "a smaller window hides the newest message")
    browser.click("Sent")
    browser.expect("#dialog-title", "Read by 0 of 1")
    for label in "Close", "Details", "Block":
        browser.click(label)
    browser.expect("dialog small", "@user3 · blocked")
    browser.click("Leave conversation")
    browser.switch_to.alert.accept()
    browser.expect("#conversations strong", MARKUP, "user2")
    sender.send(path, "Refused", 403)


def disable_in_console(one, two, server):
    two.get(f"http://{server.address}/#chat")
    two.set_window_size(1100, 600)
    two.type("#token", server.token + "\n")
    two.click("Disable")
    one.expect("#welcome:not([hidden]) #enter", "Log in")
    two.capture("console")


def main():
    with Browser("user1") as one, Browser("user2") as two:
        log = ["Hello", MARKUP]
        with serve(sys.argv[1], *CHAT) as server:
            meet(one, two, server)
            expect_log((one, two), log)
            one.execute_script(LOSE_REPLY)
            log.append("The reply is lost")
            one.say(log[-1])
            expect_log([two], log)
            server.process.kill()
        for text in ["While down 1", "While down 2"]:
            log.append(text)
            one.say(text)
        one.execute_script("repair()")
        with serve(sys.argv[1], *CHAT, listen=server.address):
            expect_log((one, two), log)
        log.append("After a clean stop")
        two.say(log[-1])
        two.expect(".pending .text", log[-1])
        two.get("about:blank")
        with serve(sys.argv[1], *CHAT, listen=server.address) as server:
            two.get(f"http://{server.address}/chat#1")
            expect_log((one, two), log)
            share_and_search(one, two)
            expect_log((one, two), log)
            use_group(one, two)
            catch_up_after_logout(one, server)
            disable_in_console(one, two, server)
        for entry in one.get_log("browser") + two.get_log("browser"):
            assert entry["source"] not in ("javascript", "security"), entry


main()
