"""The page of an actor shows its report, and follows it."""

from actors.model.ids import short_id


def test_the_list_leads_to_a_slot_that_says_what_it_does(tab, node):
    job_id = node.submit(name="train", shell="sleep 600")
    tab.log_in()
    tab.go("Actors")
    tab.main.get_by_label("Address prefix").fill("/s")
    tab.link("/scheduler").click()
    tab.sees(f"/slot/0: train ({short_id(job_id)})")
    tab.page.go_back()
    tab.link("/slot/0").click()
    tab.sees(f"Running train ({short_id(job_id)}) for")
    node.call("POST", f"/jobs/{job_id}/cancel", {})
    tab.sees("Free for")
